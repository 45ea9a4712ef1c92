// Tested by tests/scenarios/programs/test_scripts.py and tests/tools/test_chosen_storm.py.
#include "scenarios/faults/script_fit.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>

#include "scenarios/faults/fault_names.h"

namespace keelson::programs {

namespace {

Result<void> check_role(const std::string& word, std::span<const ScriptStep> earlier) {
  if (const auto meant = step_meant_by(word, earlier.size())) {
    if (!earlier[*meant].machines.empty() && earlier[*meant].fault != kAction) return {};
    return Error{
        ErrorCode::invalid_argument,
        fmt::format("'{}' means line {}, which strikes no single machine", word, *meant + 1)};
  }
  if (is_role(word)) return {};
  return Error{ErrorCode::invalid_argument,
               fmt::format("'{}' is not a machine, nor one of leader, former_leader, follower, "
                           "last_started, or same or same_as_N after an earlier line",
                           word)};
}

}  // namespace

Result<void> check_targets(const ScriptStep& step, std::span<const ScriptStep> earlier,
                           const std::vector<std::string>& targets) {
  std::set<std::string> seen;
  for (const std::string& word : step.machines) {
    if (std::ranges::count(targets, word) == 0) TRY(check_role(word, earlier));
    if (!seen.insert(word).second && word != kFollower)
      return Error{ErrorCode::invalid_argument, fmt::format("'{}' is repeated", word)};
  }
  const auto kind = nemesis_kind(step.fault);
  const std::size_t other_side = kind == scenarios::FaultKind::partition ? 1 : 0;
  const std::size_t needed =
      std::max(kind ? nodes_needed(*kind) : 1, step.machines.size() + other_side);
  if (targets.size() >= needed) return {};
  return Error{ErrorCode::invalid_argument,
               fmt::format("it needs {} machines that faults may strike", needed)};
}

Result<ScriptSpan> span_of_script(std::span<const ScriptStep> script, sim::Duration longest_fault) {
  ScriptSpan span;
  for (const ScriptStep& step : script) {
    span.last_line =
        step.is_relative ? span.last_line + step.time : std::max(span.last_line, step.time);
    span.end = std::max(span.end, span.last_line + step.length.value_or(longest_fault));
    if (span.end > std::chrono::days(1))
      return Error{ErrorCode::invalid_argument, "must end within a day"};
  }
  span.end += span.end / 10;
  return span;
}

}  // namespace keelson::programs
