// Tested by tests/core/placement/planner_test.cc.
#include "core/placement/directory.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace keelson::placement {

const char* name_of(Rule rule) {
  constexpr const char* kNames[] = {"repair", "leave",   "surplus", "zones",  "keys",
                                    "space",  "balance", "lead",    "create", "split",
                                    "merge",  "join",    "undo"};
  return kNames[static_cast<std::size_t>(rule)];
}

std::string describe(const Task& task) {
  const bool is_vote = task.group == kDefaultGroup;
  const char* form = is_vote ? "a vote in {0} goes from {1} to {2}" : "{0} leaves {1} for {2}";
  if (task.from == kNoNode) form = is_vote ? "{2} gets a vote in {0}" : "{0} gets a replica on {2}";
  if (task.to == kNoNode) form = is_vote ? "{1} gives up its part in {0}" : "{0} leaves {1}";
  if (task.rule == Rule::lead) form = "{0}'s leader changes from {1} to {2}";
  if (task.rule == Rule::create) form = "{0} is created";
  if (task.rule == Rule::join) form = "{2} joins the cluster";
  if (task.moves_shard()) form = "{0} takes a shard of {3}";
  return fmt::format(fmt::runtime(form), to_string(task.group), to_string(task.from),
                     to_string(task.to), to_string(task.source)) +
         ": " + task.reason;
}

std::map<NodeId, Incarnation> NewGroup::incarnations() const {
  std::map<NodeId, Incarnation> by_id;
  for (const Founder& founder : founders) by_id[founder.id] = founder.incarnation;
  return by_id;
}

std::size_t Directory::voters_wanted(GroupId group) const {
  constexpr std::uint32_t kDefaultGroupVoters = 5;
  return group == kDefaultGroup ? std::max(replicas, kDefaultGroupVoters) : replicas;
}

bool Directory::is_paused(Rule rule) const {
  if (!is_on) return true;
  if (rule == Rule::leave || rule == Rule::undo) return is_repair_paused && is_balance_paused;
  return rule == Rule::repair ? is_repair_paused : is_balance_paused;
}

bool Directory::is_pinned(GroupId group) const {
  return std::find(pinned.begin(), pinned.end(), group) != pinned.end();
}

MachineSettings Directory::settings_of(NodeId machine) const {
  for (const MachineSettings& settings : machines) {
    if (settings.id == machine) return settings;
  }
  return {.id = machine};
}

void Directory::add(Task task, std::int64_t now_ms) {
  task.number = ++last_task;
  task.begun_ms = now_ms;
  tasks.push_back(std::move(task));
}

}  // namespace keelson::placement
