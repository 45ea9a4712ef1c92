// What the tester reads from its users and from earlier runs. The first line names the format.
#include <functional>

#include <boost/json.hpp>

#include "scenarios/base/checker/history_checker.h"
#include "scenarios/base/checker/linearizability/history_reader.h"
#include "scenarios/base/checker/messages/message_rules.h"
#include "scenarios/base/checker/reading/json_values.h"
#include "scenarios/base/faults/fault_script.h"
#include "scenarios/clients/tolerant_parser.h"
#include "sim/shrinking/repro.h"
#include "tests/fuzz/checks.h"
#include "tools/engine/specs/scenario_name.h"
#include "tools/engine/workers/event_trace.h"
#include "tools/engine/workers/known_failures.h"
#include "tools/show/diagram.h"
#include "tools/simulate/gate/gate_report.h"
#include "tools/simulate/gate/seed_source.h"

namespace keelson::fuzz {
namespace {

void check_repro(std::string_view text) {
  const auto repro = sim::parse_repro(text);
  if (!repro) return;
  CHECK(*sim::parse_repro(sim::to_text(*repro)) == *repro);
  (void)simulate::spec_named(repro->scenario);
}

void check_script(std::string_view lines) {
  std::vector<programs::ScriptStep> steps;
  while (!lines.empty()) {
    const std::string_view line = take_line(lines);
    check_round_trip(line, programs::parse_step, programs::to_line);
    const auto step = programs::parse_step(line);
    if (step && programs::check_targets(*step, steps, {"n1", "n2"})) steps.push_back(*step);
  }
  const auto span = programs::span_of_script(steps, std::chrono::seconds(1));
  CHECK(!span || span->last_line <= span->end);
}

// A line with a model, and a history in JSON or EDN. Exactly the invalid histories have anomalies.
void check_history(std::string_view text) {
  const checker::CheckOptions options{.model = std::string(take_line(text)),
                                      .budget = {.steps = 1000}};
  if (!checker::validate(options)) return;
  check_round_trip(text.substr(0, text.find('\n')), checker::parse_line, checker::text_of);
  if (const auto searched = checker::history_model_of(options.model)) {
    (void)checker::read_history(text, *searched, "history");
  }
  const auto model = checker::make_checker(options);
  checker::EventReader reader(options, *model);
  if (!checker::read_events(text, "history", reader)) return;
  const checker::Conclusion verdict = checker::conclude(options, reader, *model);
  CHECK(verdict.anomalies.empty() == (verdict.kind != checker::Conclusion::Kind::invalid));
  CHECK(verdict.ok_operations <= verdict.operations);
}

// A broken rule names only operations that the history has.
void check_messages(std::string_view text) {
  const auto history = checker::read_messages(text, 1, "history");
  if (!history) return;
  const auto broken = checker::check_messages(*history).broken;
  if (!broken) return;
  for (const std::size_t each : broken->operations) CHECK(each < history->operations.size());
}

void check_report(std::string_view text) {
  const auto write = [](const auto& report) { return simulate::to_json(report); };
  check_round_trip(text, simulate::gate_report_from_json, write);
  check_round_trip(text, simulate::summary_from_json, write);
  check_round_trip(text, simulate::Shares::from_json, std::mem_fn(&simulate::Shares::to_json));
  (void)show::parse_cause(text);
}

void check_events(std::string_view text) {
  const simulate::EventTrace trace = simulate::parse_event_trace(std::string(text));
  CHECK(simulate::parse_event_trace(simulate::to_lines(trace)).choices == trace.choices);
}

void check_known_failures(std::string_view text) {
  const MemoryFile file(text);
  scenarios::Policy policy;
  policy.path_of_list = file.path();
  const auto read = simulate::read_known_failures(policy, false);
  CHECK(read || read.error().message.find(file.path()) != std::string::npos);
}

// The two parsers of HTTP answers share no code. They agree on what both accept.
void check_answer(std::string_view wire) {
  constexpr auto kComplete = scenarios::HttpResponseParser::State::complete;
  scenarios::HttpResponseParser strict("GET");
  scenarios::TolerantResponseParser tolerant("GET");
  const bool is_tolerated = tolerant.feed(wire) == kComplete;
  if (strict.feed(wire) != kComplete || !is_tolerated) return;
  CHECK(strict.status() == tolerant.status());
  CHECK(strict.response().body == tolerant.take_response().body);
}

void check(std::string_view input) {
  check_named_format(input, {{"repro", check_repro},
                             {"script", check_script},
                             {"history", check_history},
                             {"messages", check_messages},
                             {"report", check_report},
                             {"events", check_events},
                             {"known", check_known_failures},
                             {"answer", check_answer}});
}

}  // namespace
}  // namespace keelson::fuzz

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  keelson::fuzz::check({reinterpret_cast<const char*>(data), size});
  return 0;
}
