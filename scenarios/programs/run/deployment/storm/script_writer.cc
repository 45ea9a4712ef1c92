// Tested by tests/scenarios/programs/test_scripts.py.
#include "scenarios/programs/run/deployment/storm/script_writer.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "scenarios/base/faults/fault_table.h"

namespace keelson::programs {

void ScriptWriter::add(ScriptStep step, sim::TrueTime last_visit) {
  const sim::TrueTime now = world_.now();
  if (on_step_) on_step_(step);
  step.is_relative = !lines_.empty();
  step.time = now - last_at_;
  // An aimed fault waits for its call, so it must be ready between the last call and this one.
  if (!step.site.empty()) {
    step.time = last_visit > last_at_ ? step.time - (now - last_visit) / 2 : Duration::zero();
  }
  const bool has_victim = !step.machines.empty() && step.fault != kAction;
  std::string victim = has_victim ? step.machines[0] : "";
  if (has_victim) {
    for (std::string& machine : step.machines) machine = word_for(machine);
  }
  // The peer of a call may be another one where the roles are.
  const std::size_t blank = step.site.find(' ');
  if (blank != std::string::npos && step.machines[0] != victim &&
      roles_.position_of(step.site.substr(blank + 1))) {
    step.site = step.site.substr(0, blank) + " *";
  }
  awaits_action_ = scenarios::fault_named(step.fault).carried_out_as.has_value();
  lines_.push_back(to_line(step));
  faults_.push_back({step.fault, std::move(victim)});
  last_at_ = now;
}

void ScriptWriter::add(const scenarios::FaultAction& action) {
  if (std::exchange(awaits_action_, false) && last_at_ == world_.now()) return;
  ScriptStep step{.fault = std::string(name_of(action.kind)),
                  .amount = action.amount,
                  .length = action.duration};
  for (const std::size_t node : action.targets) step.machines.push_back(roles_.name(node));
  if (action.kind == scenarios::FaultKind::partition) step.machines.resize(action.others);
  add(std::move(step));
}

void ScriptWriter::set_length(std::size_t line, Duration length) {
  Result<ScriptStep> step = parse_step(lines_.at(line));
  if (!step) return;
  step->length = std::max<Duration>(length, std::chrono::milliseconds(1));
  lines_[line] = to_line(*step);
}

std::string ScriptWriter::word_for(const std::string& machine) const {
  const std::optional<std::size_t> node = roles_.position_of(machine);
  const std::optional<std::size_t> leader = roles_.leader();
  // In a script, a machine's name hides the role that is spelt like it.
  if (!node || !leader || roles_.position_of(kLeader) || roles_.position_of(kFollower)) {
    return machine;
  }
  bool is_replica = roles_.are_replicas(*node, *leader);
  for (std::size_t other = 0; node == leader && other < roles_.size(); ++other) {
    is_replica = is_replica || roles_.are_replicas(*node, other);
  }
  if (!is_replica) return machine;
  if (!faults_.empty() && faults_.back().machine == machine) return "same";
  if (node == leader) return kLeader;
  const auto earlier = std::ranges::find(faults_, machine, &scenarios::NeededFault::machine);
  if (earlier == faults_.end()) return kFollower;
  return fmt::format("same_as_{}", earlier - faults_.begin() + 1);
}

}  // namespace keelson::programs
