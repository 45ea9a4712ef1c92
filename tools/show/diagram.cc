// Tested by tests/tools/show/diagram_test.cc and, in a browser, by tests/tools/show_page_test.py
// and tests/tools/test_report_pages.py.
#include "tools/show/diagram.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/algorithm/string/replace.hpp>
#include <boost/json.hpp>
#include <map>

#include "core/base/check.h"
#include "tools/show/explanation.h"
#include "tools/show/failure_steps.h"
#include "tools/show/own_calls.h"
#include "tools/show/page_files.h"
#include "tools/show/unannounced_faults.h"

namespace keelson::show {

namespace json = boost::json;

namespace {

constexpr std::size_t kRoleCount = static_cast<std::size_t>(State::Role::leader) + 1;

template <typename Enum>
json::array names_of(std::size_t count) {
  json::array names;
  for (std::size_t i = 0; i < count; ++i) names.emplace_back(name_of(static_cast<Enum>(i)));
  return names;
}

json::array rows_of_messages(const Timeline& timeline) {
  json::array rows;
  for (const Message& m : timeline.messages) {
    rows.push_back(json::array{m.sent, m.received, m.lost, m.from, m.to, static_cast<int>(m.kind),
                               m.group, m.term, m.text, notable_delay(timeline, m)});
  }
  return rows;
}

json::array as_row(const State& s) {
  return {s.at,     s.machine, s.group, static_cast<int>(s.role), s.term, s.leader, s.vote,
          s.commit, s.applied, s.last,  s.configuration};
}

json::array as_row(const Event& e) {
  return {e.at, e.machine, static_cast<int>(e.kind), e.text, e.program, e.is_of_nemesis() ? 1 : 0};
}

json::array as_row(const Operation& o) {
  return {o.called,  o.returned, o.client, o.node,     o.what,
          o.outcome, o.answer,   o.label,  o.highlight};
}

json::array as_row(const LinkTrouble& l) {
  return {l.begin, l.end, l.from, l.to, l.clogged_by};
}

json::array as_row(const CausePoint& point) {
  return {point.at, point.probability, point.runs};
}

json::array rows(const auto& all) {
  json::array rows;
  for (const auto& each : all) rows.push_back(as_row(each));
  return rows;
}

// The page lists the parts as it lists faults.
json::object to_object(const Comparison& comparison) {
  json::array shown;
  for (const Comparison::Part& part : comparison.parts) {
    shown.push_back(json::object{{"at", part.at},
                                 {"until", part.at},
                                 {"what", part.title},
                                 {"effects", json::array()},
                                 {"output", json::value_from(part.lines)}});
  }
  return {{"heading", comparison.heading}, {"shown", shown}};
}

// Returns when the fault is undone. The healing at the end of a storm cuts its length short.
std::int64_t end_of_fault(const Timeline& timeline, const ExplainedFault& fault) {
  if (fault.length == 0 || fault.source != ExplainedFault::Source::storm) return fault.until;
  const std::int64_t end = fault.at + fault.length;
  auto event = std::ranges::upper_bound(timeline.events, fault.at, {}, &Event::at);
  for (; event != timeline.events.end() && event->at < end; ++event) {
    if (event->heals) return event->at;
  }
  return end;
}

// The page gets every fault, and lists those that are in view.
json::array all_faults(const Timeline& timeline, std::vector<ExplainedFault> faults) {
  constexpr const char* kSources[] = {"timing", "scenario", "storm"};
  faults.append_range(unannounced_faults(timeline, faults));
  std::ranges::stable_sort(faults, {}, &ExplainedFault::at);
  json::array all;
  for (const ExplainedFault& fault : faults) {
    all.push_back(json::object{{"at", fault.at},
                               {"end", end_of_fault(timeline, fault)},
                               {"until", fault.until},
                               {"source", kSources[static_cast<std::size_t>(fault.source)]},
                               {"machines", json::value_from(fault.machines)},
                               {"what", fault.what},
                               {"effects", json::value_from(fault.effects)},
                               {"output", json::value_from(fault.output)}});
  }
  return all;
}

json::object to_object(const std::vector<OwnCall>& calls) {
  json::array shown;
  for (const OwnCall& call : calls) {
    shown.push_back(json::object{{"at", call.called},
                                 {"until", std::max(call.called, call.returned)},
                                 {"what", call.text},
                                 {"effects", json::array()},
                                 {"output", json::array()}});
  }
  return {{"heading", "the test's calls"}, {"shown", shown}};
}

json::object to_object(const FailureSteps& steps) {
  constexpr const char* kKinds[] = {"operation", "fault", "failure"};
  json::array shown;
  for (const FailureStep& step : steps.steps) {
    shown.push_back(
        json::object{{"kind", kKinds[static_cast<std::size_t>(step.kind)]},
                     {"at", step.at},
                     {"machine", step.machine},
                     {"title", step.title},
                     {"details", json::value_from(step.details)},
                     {"operation", step.operation ? json::value(*step.operation) : json::value()}});
  }
  return {{"shown", std::move(shown)}, {"faultsLeftOut", steps.faults_left_out}};
}

// Returns the machines of a test's clients, if the test's own check or code has failed.
json::array clients_to_blame(const Timeline& timeline) {
  json::array clients;
  if (!timeline.violation || timeline.violation->blames_keelson || !has_own_calls(timeline))
    return clients;
  for (std::size_t index = 1; index < timeline.machines.size(); ++index) {
    if (std::ranges::count(timeline.own_calls, timeline.machines[index].name, &OwnCall::client) > 0)
      clients.emplace_back(index);
  }
  return clients;
}

// Replaces each "{{name}}" of the form. It takes one pass, so the contents may have such marks too.
std::string filled(std::string_view form, const std::map<std::string_view, std::string>& contents) {
  std::string page;
  for (std::size_t open = 0; (open = form.find("{{")) != form.npos;) {
    const std::size_t close = form.find("}}", open);
    CHECK(close != form.npos);
    page.append(form.substr(0, open)).append(contents.at(form.substr(open + 2, close - open - 2)));
    form.remove_prefix(close + 2);
  }
  return page.append(form);
}

std::string escape_html(std::string text) {
  boost::replace_all(text, "&", "&amp;");
  boost::replace_all(text, "<", "&lt;");
  boost::replace_all(text, ">", "&gt;");
  boost::replace_all(text, "\"", "&quot;");
  return text;
}

}  // namespace

Result<std::vector<CausePoint>> parse_cause(std::string_view text) {
  const Error bad{ErrorCode::invalid_argument,
                  "not the output of `keelson-sim cause --json`"};
  boost::system::error_code failed;
  const json::value value = json::parse(text, failed);
  if (failed || !value.is_array()) return bad;
  std::vector<CausePoint> cause;
  try {
    for (const json::value& point : value.as_array()) {
      cause.push_back({.at = point.at("virtual_ns").to_number<std::int64_t>(),
                       .probability = point.at("probability").to_number<double>(),
                       .runs = point.at("runs").to_number<std::uint64_t>()});
    }
  } catch (const std::exception&) {
    return bad;
  }
  return cause;
}

std::string to_json(const Timeline& timeline, const std::vector<CausePoint>& cause) {
  json::array machines;
  for (const Timeline::Machine& machine : timeline.machines) {
    machines.push_back(json::array{json::string(machine.name), machine.is_node});
  }
  json::value violation = nullptr;
  if (timeline.violation) {
    violation = json::object{{"oracle", timeline.violation->oracle},
                             {"message", timeline.violation->message},
                             {"verdict", timeline.violation->verdict},
                             {"at", timeline.violation->at}};
  }
  json::array texts(timeline.texts.all().begin(), timeline.texts.all().end());
  const std::vector<ExplainedFault> faults = explain_faults(timeline);
  const json::object run{{"scenario", timeline.scenario},
                         {"seed", std::to_string(timeline.seed)},
                         {"repeat", timeline.repeat},
                         {"digest", fmt::format("{:016x}", timeline.digest)},
                         {"end", timeline.end},
                         {"groups", timeline.groups},
                         {"violation", std::move(violation)},
                         {"calls", to_object(calls_and_faults(timeline))},
                         {"ownClients", clients_to_blame(timeline)},
                         {"faults", all_faults(timeline, faults)},
                         {"isShrunk", timeline.is_shrunk},
                         {"needs", json::value_from(lines_beside_faults(timeline.needs))},
                         {"comparison", to_object(timeline.comparison.value_or(Comparison()))},
                         {"steps", to_object(steps_to_failure(timeline, faults))},
                         {"messageKinds", names_of<MessageKind>(kMessageKinds)},
                         {"eventKinds", names_of<EventKind>(kEventKinds)},
                         {"roles", names_of<State::Role>(kRoleCount)},
                         {"machines", std::move(machines)},
                         {"aboutRows", timeline.about_rows},
                         {"texts", std::move(texts)},
                         {"messages", rows_of_messages(timeline)},
                         {"states", rows(timeline.states)},
                         {"events", rows(timeline.events)},
                         {"operations", rows(timeline.operations)},
                         {"links", rows(timeline.links)},
                         {"cause", rows(cause)}};
  return json::serialize(run);
}

std::string to_page(const Timeline& timeline, const std::vector<CausePoint>& cause) {
  // Nothing in the data may end the element that it stands in.
  const std::string data = boost::replace_all_copy(to_json(timeline, cause), "<", "\\u003c");
  const std::string title = fmt::format("{}, seed {}", timeline.scenario, timeline.seed);
  std::string script;
  for (const std::string_view part : kPageScripts) script.append(part).append("\n");
  return filled(kPageHtml, {{"title", escape_html(title)},
                            {"style", std::string(kPageCss)},
                            {"script", script},
                            {"run", data}});
}

}  // namespace keelson::show
