// Tested by tests/core/placement/planner_test.cc.
#include "core/placement/steps.h"

#include <algorithm>
#include <utility>

#include "core/placement/cuts.h"

namespace keelson::placement {

namespace {

bool is_healthy(NodeId member, const GroupReport& group, const Survey& survey) {
  const MachineReport* const machine = find_by_id(survey.machines, member);
  return machine != nullptr && machine->is_up() && contains(group.caught_up, member);
}

// A machine that gives up its vote in the default group stays a learner until it leaves for good.
bool only_loses_vote(const Task& task) {
  return task.group == kDefaultGroup && (task.rule != Rule::leave || task.to != kNoNode);
}

// An unfit voter is asked only if no other is left, because the lead has to go somewhere.
NodeId successor(const Task& task, const GroupReport& group, std::vector<NodeId> staying) {
  const auto is_unfit = [&group](NodeId id) { return contains(group.unfit, id); };
  if (!std::all_of(staying.begin(), staying.end(), is_unfit)) std::erase_if(staying, is_unfit);
  return staying[task.number % staying.size()];
}

// An unfit voter hands the lead back, and each new leader begins its snapshots anew. So a voter
// that catches up would never get its state, for which a damaged voter may be waiting.
bool awaits_fit_successor(const GroupReport& group, const std::vector<NodeId>& staying,
                          const Survey& survey) {
  const auto is_unfit = [&group](NodeId id) { return contains(group.unfit, id); };
  const auto catches_up = [&](NodeId id) {
    const MachineReport* const machine = find_by_id(survey.machines, id);
    return machine != nullptr && machine->is_up() && !contains(group.caught_up, id);
  };
  return std::ranges::all_of(staying, is_unfit) && std::ranges::any_of(group.voters, catches_up);
}

std::optional<Step> step_that_removes(Step step, const Task& task, const GroupReport& group,
                                      const Directory& directory, const Survey& survey) {
  std::vector<NodeId> staying;
  for (const NodeId voter : group.voters) {
    if (voter != task.from && is_healthy(voter, group, survey)) staying.push_back(voter);
  }
  const bool is_replaced = task.to != kNoNode && !contains(group.voters, task.to);
  if (!is_replaced && contains(group.voters, task.from)) {
    // A removal leaves enough voters, and takes a healthy one only if enough others are healthy.
    const std::size_t left =
        is_healthy(task.from, group, survey) ? staying.size() : group.voters.size() - 1;
    if (left < directory.replicas) return std::nullopt;
  }
  if (group.leader == task.from && !staying.empty()) {
    if (awaits_fit_successor(group, staying, survey)) return std::nullopt;
    step.kind = Step::Kind::hand_over;
    step.to = successor(task, group, std::move(staying));
  } else if (is_replaced) {
    step.kind = Step::Kind::replace;
  } else {
    step.kind = only_loses_vote(task) ? Step::Kind::demote : Step::Kind::remove;
  }
  return step;
}

}  // namespace

bool is_done(const Task& task, const Survey& survey) {
  if (task.moves_shard()) {
    return group_of(survey.shards, task.shard) != task.source && !survey.is_shard_moving;
  }
  const GroupReport* const group = find_by_id(survey.groups, task.group);
  if (group == nullptr || group->leader == kNoNode || group->is_changing) return false;
  if (task.rule == Rule::create) return group->bytes.has_value();
  if (task.rule == Rule::lead) return group->leader == task.to;
  if (task.rule == Rule::join) return find_by_id(survey.machines, task.to) != nullptr;
  return (task.to == kNoNode || contains(group->voters, task.to)) &&
         !contains(group->voters, task.from) &&
         (only_loses_vote(task) || !contains(group->learners, task.from));
}

std::optional<Step> next_step(const Task& task, const Directory& directory, const Survey& survey) {
  if (task.state != Task::State::open || directory.is_paused(task.rule)) return std::nullopt;
  const GroupReport* const group = find_by_id(survey.groups, task.group);
  if (group == nullptr || group->leader == kNoNode || group->is_changing) return std::nullopt;
  const auto step = [&](Step::Kind kind) {
    return Step{kind,    task.group, group->configuration, task.from,
                task.to, task.shard, task.source};
  };
  if (task.rule == Rule::create) return std::nullopt;  // Each node reads it in the directory.
  if (task.moves_shard()) {
    if (survey.is_shard_moving) return std::nullopt;
    return step(Step::Kind::move_shard);
  }
  if (task.rule == Rule::lead) return step(Step::Kind::hand_over);
  if (task.rule == Rule::join) return step(Step::Kind::add_learner);
  if (task.to != kNoNode && !contains(group->voters, task.to)) {
    if (!contains(group->learners, task.to)) return step(Step::Kind::add_learner);
    if (!is_healthy(task.to, *group, survey)) return std::nullopt;
    if (only_loses_vote(task) || !contains(group->voters, task.from)) {
      return step(Step::Kind::promote);
    }
  }
  return step_that_removes(step(Step::Kind::remove), task, *group, directory, survey);
}

}  // namespace keelson::placement
