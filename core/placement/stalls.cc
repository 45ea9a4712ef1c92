// Tested by tests/core/placement/stalls_test.cc.
#include "core/placement/stalls.h"

#include <fmt/format.h>

#include <utility>

namespace keelson::placement {

namespace {

// A pause is the operator's wish. It is a stall only while it keeps data in danger or a machine
// from leaving.
void add_paused_work(const Directory& directory, const Survey& survey,
                     std::vector<std::string>& stalls) {
  if (!directory.is_repair_paused && !directory.is_balance_paused) return;
  Directory resumed = directory;
  resumed.is_repair_paused = false;
  resumed.is_balance_paused = false;
  const Plan next = plan(std::move(resumed), survey);
  for (const Task& task : next.directory.tasks) {
    if (task.state != Task::State::open || !directory.is_paused(task.rule)) continue;
    if (task.rule != Rule::repair && task.rule != Rule::leave && task.rule != Rule::space) continue;
    stalls.push_back(fmt::format("`growth pause` holds back a task: {}", describe(task)));
  }
}

// Every node adds a new group within moments, and no other is created until it has.
void add_missing_groups(const Directory& directory, const Survey& survey, std::int64_t patience_ms,
                        std::vector<std::string>& stalls) {
  for (const Task& task : directory.tasks) {
    if (task.rule == Rule::create && survey.now_ms < task.begun_ms + patience_ms) return;
  }
  std::uint64_t groups = survey.groups.size();
  if (!directory.new_groups.empty()) groups = directory.new_groups.back().id.value + 1;
  for (const MachineReport& machine : survey.machines) {
    if (!machine.is_up() || machine.groups_known == groups) continue;
    stalls.push_back(fmt::format("{} has {} groups, and the cluster has {}", to_string(machine.id),
                                 machine.groups_known, groups));
  }
}

}  // namespace

std::vector<std::string> find_stalls(const Plan& plan, const Survey& survey,
                                     std::int64_t patience_ms) {
  std::vector<std::string> stalls = plan.stalls;
  for (const Task& task : plan.directory.tasks) {
    if (task.state != Task::State::open || plan.directory.is_paused(task.rule)) continue;
    const std::int64_t age_ms = survey.now_ms - task.begun_ms;
    if (age_ms <= patience_ms + static_cast<std::int64_t>(task.bytes >> 20) * 1000) continue;
    stalls.push_back(fmt::format("task {} is not done after {} s: {}", task.number, age_ms / 1000,
                                 describe(task)));
  }
  add_paused_work(plan.directory, survey, stalls);
  add_missing_groups(plan.directory, survey, patience_ms, stalls);
  return stalls;
}

}  // namespace keelson::placement
