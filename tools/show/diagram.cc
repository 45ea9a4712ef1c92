// Tested by tests/tools/show/diagram_test.cc and, in a browser, by tests/tools/show_page_test.py.
#include "tools/show/diagram.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <boost/json.hpp>

#include "core/base/check.h"
#include "tools/show/explanation.h"
#include "tools/show/failure_steps.h"
#include "tools/show/own_calls.h"
#include "tools/show/page_files.h"

namespace keelson::show {

namespace json = boost::json;

namespace {

json::array names_of_kinds() {
  json::array names;
  for (std::size_t kind = 0; kind < kMessageKinds; ++kind) {
    names.push_back(json::string(name_of(static_cast<MessageKind>(kind))));
  }
  return names;
}

json::array names_of_events() {
  json::array names;
  for (std::size_t kind = 0; kind < kEventKinds; ++kind) {
    names.push_back(json::string(name_of(static_cast<EventKind>(kind))));
  }
  return names;
}

json::array names_of_roles() {
  json::array names;
  for (int role = 0; role <= static_cast<int>(State::Role::leader); ++role) {
    names.push_back(json::string(name_of(static_cast<State::Role>(role))));
  }
  return names;
}

json::array rows(const std::vector<Message>& messages) {
  json::array rows;
  for (const Message& m : messages) {
    rows.push_back(json::array{m.sent, m.received, m.lost, m.from, m.to,
                               static_cast<int>(m.kind), m.group, m.term, m.text});
  }
  return rows;
}

json::array rows(const std::vector<State>& states) {
  json::array rows;
  for (const State& s : states) {
    rows.push_back(json::array{s.at, s.machine, s.group, static_cast<int>(s.role), s.term,
                               s.leader, s.vote, s.commit, s.applied, s.last, s.configuration});
  }
  return rows;
}

json::array rows(const std::vector<Event>& events) {
  json::array rows;
  for (const Event& e : events) {
    rows.push_back(json::array{e.at, e.machine, static_cast<int>(e.kind), e.text, e.program,
                               e.is_of_nemesis() ? 1 : 0});
  }
  return rows;
}

json::array rows(const std::vector<Operation>& operations) {
  json::array rows;
  for (const Operation& o : operations) {
    rows.push_back(json::array{o.called, o.returned, o.client, o.node, o.what, o.outcome, o.answer,
                               o.label, o.highlight});
  }
  return rows;
}

json::array rows(const std::vector<LinkTrouble>& links) {
  json::array rows;
  for (const LinkTrouble& l : links) {
    rows.push_back(json::array{l.begin, l.end, l.from, l.to, l.clogged_by});
  }
  return rows;
}

json::array rows(const std::vector<CausePoint>& cause) {
  json::array rows;
  for (const CausePoint& point : cause) {
    rows.push_back(json::array{point.at, point.probability, point.runs});
  }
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
  return {{"heading", comparison.heading}, {"count", shown.size()}, {"shown", shown}};
}

json::object to_object(const std::vector<ExplainedFault>& faults) {
  json::array shown;
  for (std::size_t i = faults.size() - std::min(faults.size(), kFaultsExplained); i < faults.size();
       ++i) {
    shown.push_back(json::object{{"at", faults[i].at},
                                 {"until", faults[i].until},
                                 {"what", faults[i].what},
                                 {"effects", json::value_from(faults[i].effects)},
                                 {"output", json::value_from(faults[i].output)}});
  }
  return {{"heading", heading_of(faults)}, {"count", faults.size()}, {"shown", std::move(shown)}};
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
  return {{"heading", "the test's calls"}, {"count", shown.size()}, {"shown", shown}};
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

// Puts `content` in each place of `marker`.
void fill(std::string& page, std::string_view marker, std::string_view content) {
  std::size_t at = page.find(marker);
  CHECK(at != std::string::npos);
  for (; at != std::string::npos; at = page.find(marker, at + content.size())) {
    page.replace(at, marker.size(), content);
  }
}

std::string escape_html(std::string_view text) {
  std::string escaped;
  for (const char c : text) {
    switch (c) {
      case '<': escaped += "&lt;"; break;
      case '>': escaped += "&gt;"; break;
      case '&': escaped += "&amp;"; break;
      case '"': escaped += "&quot;"; break;
      default: escaped += c;
    }
  }
  return escaped;
}

}  // namespace

Result<std::vector<CausePoint>> parse_cause(std::string_view text) {
  const Error bad{ErrorCode::invalid_argument,
                  "not the output of `keelson-sim cause --json`"};
  boost::system::error_code failed;
  const json::value value = json::parse(text, failed);
  if (failed || !value.is_array()) return bad;
  std::vector<CausePoint> cause;
  for (const json::value& each : value.as_array()) {
    const json::object* const point = each.if_object();
    if (point == nullptr) return bad;
    const json::value* const at = point->if_contains("virtual_ns");
    const json::value* const probability = point->if_contains("probability");
    const json::value* const runs = point->if_contains("runs");
    if (at == nullptr || !at->is_number() || probability == nullptr ||
        !probability->is_number() || runs == nullptr || !runs->is_number()) {
      return bad;
    }
    cause.push_back({.at = at->to_number<std::int64_t>(),
                     .probability = probability->to_number<double>(),
                     .runs = runs->to_number<std::uint64_t>()});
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
                         {"faults", to_object(faults)},
                         {"needs", json::value_from(lines_beside_faults(timeline.needs))},
                         {"comparison", to_object(timeline.comparison.value_or(Comparison()))},
                         {"steps", to_object(steps_to_failure(timeline, faults))},
                         {"messageKinds", names_of_kinds()},
                         {"eventKinds", names_of_events()},
                         {"roles", names_of_roles()},
                         {"machines", std::move(machines)},
                         {"aboutRows", timeline.about_rows},
                         {"texts", std::move(texts)},
                         {"messages", rows(timeline.messages)},
                         {"states", rows(timeline.states)},
                         {"events", rows(timeline.events)},
                         {"operations", rows(timeline.operations)},
                         {"links", rows(timeline.links)},
                         {"cause", rows(cause)}};
  return json::serialize(run);
}

std::string to_page(const Timeline& timeline, const std::vector<CausePoint>& cause) {
  // Nothing in the data may end the element that it stands in.
  std::string data;
  for (const char c : to_json(timeline, cause)) {
    if (c == '<') {
      data += "\\u003c";
    } else {
      data += c;
    }
  }
  std::string page(kPageHtml);
  fill(page, "{{title}}",
       escape_html(fmt::format("{}, seed {}", timeline.scenario, timeline.seed)));
  fill(page, "{{style}}", kPageCss);
  std::string script;
  for (const std::string_view part : kPageScripts) script.append(part).append("\n");
  fill(page, "{{script}}", script);
  fill(page, "{{run}}", data);  // Last: what is in it stays as it is.
  return page;
}

}  // namespace keelson::show
