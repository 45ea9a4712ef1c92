// Tested by tests/core/placement/planner_test.cc.
#include "core/placement/survey.h"

#include <algorithm>
#include <utility>

#include "core/placement/directory.h"

namespace keelson::placement {

Surveyor::Surveyor(const std::vector<GroupId>& groups) {
  add_groups(groups);
}

void Surveyor::add_groups(const std::vector<GroupId>& groups) {
  while (survey_.groups.size() < groups.size()) {
    survey_.groups.push_back({.id = groups[survey_.groups.size()]});
  }
}

void Surveyor::take(const std::vector<Survey>& answers, Instant now) {
  for (GroupReport& group : survey_.groups) group.leader = kNoNode;
  std::set<NodeId> answered;
  unheard_leaders_.clear();
  for (const Survey& answer : answers) {
    unheard_leaders_.insert(answer.unheard_leaders.begin(), answer.unheard_leaders.end());
    for (const GroupReport& group : answer.groups) take(group);
    for (const MachineReport& machine : answer.machines) {
      heard_.insert_or_assign(machine.id, Heard{machine, now});
      answered.insert(machine.id);
    }
  }
  const std::set<NodeId> machines = members();
  std::erase_if(heard_, [&](const auto& entry) { return !machines.contains(entry.first); });
  survey_.machines.clear();
  for (const NodeId id : machines) {
    const Heard& heard = heard_.try_emplace(id, Heard{{.id = id}, now}).first->second;
    MachineReport& machine = survey_.machines.emplace_back(heard.report);
    if (!answered.contains(id))
      machine.silent_ms = 1 + (now - heard.at) / std::chrono::milliseconds(1);
  }
}

void Surveyor::take(const GroupReport& report) {
  constexpr std::uint64_t kRollCallsInMean = 300;
  GroupReport* const known = find_by_id(survey_.groups, report.id);
  // A deposed leader may still answer, and a new one may not know yet what is committed.
  if (known == nullptr || report.term < known->term) return;
  if (report.configuration < known->configuration) return;
  const GroupReport before = std::exchange(*known, report);
  if (!report.bytes) {
    known->bytes = before.bytes;
    known->half = before.half;
  }
  known->load = (before.load * (kRollCallsInMean - 1) + report.load) / kRollCallsInMean;
}

std::set<NodeId> Surveyor::nodes_to_call() const {
  std::set<NodeId> ids = unheard_leaders_;
  // An operator may have left a group to siblings alone that no other group has, and nobody names.
  const bool lacks_leader = std::ranges::contains(survey_.groups, kNoNode, &GroupReport::leader);
  for (const MachineReport& machine : survey_.machines) {
    ids.insert(machine.id);
    if (!lacks_leader || core_of(machine.id) > 0) continue;
    for (std::size_t core = 1; core < machine.cores; ++core)
      ids.insert(node_on_core(machine.id, core));
  }
  return ids;
}

std::set<NodeId> Surveyor::members() const {
  std::set<NodeId> ids;
  for (const GroupReport& group : survey_.groups) {
    ids.insert(group.voters.begin(), group.voters.end());
    ids.insert(group.learners.begin(), group.learners.end());
    if (group.leader != kNoNode) ids.insert(group.leader);
  }
  return ids;
}

}  // namespace keelson::placement
