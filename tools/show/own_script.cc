// Tested by tests/tools/gtest/test_applications.py.
#include "tools/show/own_script.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "scenarios/base/fault_selection.h"
#include "scenarios/base/faults/fault_event.h"
#include "scenarios/base/faults/fault_names.h"
#include "scenarios/base/faults/fault_table.h"
#include "scenarios/base/test_events.h"

namespace keelson::show {

namespace {

using programs::ScriptStep;

ScriptStep aimed_step(std::string_view fault, std::string_view client, sim::Duration length,
                      std::string_view aim) {
  return {.fault = std::string(fault),
          .machines = {std::string(client)},
          .length = length,
          .site = std::string(aim.substr(aim.find(' ') + 1)),
          .is_after = aim.starts_with("after")};
}

// An event also lists the machines that its fault has only drawn an order of.
ScriptStep timed_step(const scenarios::FaultEvent& fault, const scenarios::FaultRow& row,
                      sim::Duration time) {
  using enum scenarios::FaultRow::Machines;
  ScriptStep step{fault.name, fault.machines, fault.amount, fault.length};
  step.time = time;
  const std::size_t most = row.machines == none  ? 0
                           : row.machines == one ? 1
                           : row.machines == two ? 2
                                                 : SIZE_MAX;
  step.machines.resize(std::min(step.machines.size(), most));
  return step;
}

// rapidcheck prints a pair as (1, 2) and a list as [1, 2], where C++ needs braces.
std::string as_initializer(std::string_view printed) {
  std::string text(printed);
  if (!text.starts_with('(') && !text.starts_with('[')) return text;
  bool is_quoted = false;
  for (std::size_t i = 0; i < text.size(); ++i) {
    char& letter = text[i];
    if (letter == '\\') ++i;
    if (letter == '"') is_quoted = !is_quoted;
    if (!is_quoted && (letter == '(' || letter == '[')) letter = '{';
    if (!is_quoted && (letter == ')' || letter == ']')) letter = '}';
  }
  return text;
}

}  // namespace

void OwnScript::hear(const sim::TraceEvent& event) {
  if (event.as<scenarios::FaultsBeginEvent>() != nullptr) began_ = event.at;
  if (const auto* const parts = event.as<scenarios::PartsEvent>()) {
    for (const std::string& part : scenarios::names_in_list(parts->list)) with_.insert(part);
  }
  // The nodes' first faults may come just before the event that begins them.
  const sim::Duration time = event.at - began_.value_or(event.at);
  if (const auto* const operation = event.as<scenarios::OwnOperationEvent>()) {
    operations_[std::string(operation->workload)].push_back(
        fmt::format("{{{}ms, {}, {}}}", time / std::chrono::milliseconds(1),
                    operation->number_of_client, as_initializer(operation->operation)));
  }
  if (const auto* const fault = event.as<scenarios::FaultEvent>()) {
    const scenarios::FaultRow* const row = scenarios::find_fault(fault->name);
    if (!fault->aim.empty()) {
      aimed_.push_back(
          aimed_step(fault->name, fault->machines.front(), fault->length.value(), fault->aim));
      struck_at_.push_back(event.at);
    } else if (row != nullptr && row->agent == scenarios::FaultRow::Agent::nemesis) {
      timed_.push_back(timed_step(*fault, *row, time));
    } else if (!fault->request.empty()) {
      with_.insert(fault->name);
    } else {
      unwritten_.insert(fault->name);
    }
  }
  const auto* const waking = event.as<scenarios::WakingEvent>();
  if (waking == nullptr) return;
  // The pause ends in the middle of the waker's wait, which leaves room for other timings.
  constexpr sim::Duration kWait = scenarios::WakingEvent::kHeadStart;
  for (std::size_t i = aimed_.size(); i-- > 0;) {
    if (aimed_[i].machines.front() != waking->client || aimed_[i].fault != waking->fault) continue;
    aimed_[i].length = event.at - struck_at_[i] + kWait / 2;
    break;
  }
  aimed_.push_back(aimed_step(programs::kAimedPause, waking->waker, 2 * kWait, waking->aim));
  struck_at_.push_back(event.at);
}

std::vector<std::string> OwnScript::lines() const {
  if (!began_) return {};
  std::vector<std::string> script;
  for (const auto* const steps : {&aimed_, &timed_}) {
    for (const ScriptStep& step : *steps) script.push_back(to_line(step));
  }
  std::vector<std::string> options;
  if (!with_.empty())
    options.push_back(fmt::format(".with = {{\"{}\"}}", fmt::join(with_, "\", \"")));
  options.push_back(script.empty()
                        ? ".faults = {.actions_most = 0}"
                        : fmt::format(".script = {{\"{}\"}}", fmt::join(script, "\", \"")));
  std::vector<std::string> lines = {fmt::format("options: {{{}}}", fmt::join(options, ", "))};
  for (const auto& [workload, operations] : operations_)
    lines.push_back(
        fmt::format("add_operations() for {}: {{{}}}", workload, fmt::join(operations, ", ")));
  if (std::ranges::any_of(lines, [](const std::string& line) { return line.contains("<???"); }))
    lines.emplace_back("give the operations an operator<< to see them");
  if (!unwritten_.empty())
    lines.push_back(fmt::format("no line repeats {}, so keep the options that bring it",
                                fmt::join(unwritten_, ", ")));
  return lines;
}

}  // namespace keelson::show
