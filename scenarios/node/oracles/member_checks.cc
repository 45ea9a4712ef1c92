// Tested by tests/scenarios/node/oracles/member_checks_test.cc.
#include "scenarios/node/oracles/member_checks.h"

#include <fmt/format.h>

#include <algorithm>

#include "scenarios/node/oracles/quorum_checks.h"

namespace keelson::scenarios {

namespace {

bool has_quorum_without(const raft::Configuration& members, const std::set<NodeId>& absent) {
  std::set<NodeId> present;
  for (const NodeId id : members.nodes()) {
    if (!absent.contains(id)) present.insert(id);
  }
  return scenarios::is_quorum(members, present);
}

}  // namespace

std::set<NodeId> seats_of(const raft::Configuration& members) {
  std::set<NodeId> seats;
  for (const auto& [id, member] : members.members) {
    if (member.is_voter || member.regains_vote) seats.insert(id);
  }
  return seats;
}

raft::Configuration members_after(raft::Configuration members,
                                  const raft::ConfigurationChange& order) {
  const auto set_role = [&members](NodeId id, bool is_voter) {
    members.members[id].is_voter = is_voter;
    members.members[id].regains_vote = false;
  };
  if (const auto* const add = std::get_if<raft::AddLearner>(&order)) {
    if (!members.members.contains(add->id)) set_role(add->id, false);
  } else if (const auto* const promote = std::get_if<raft::Promote>(&order)) {
    set_role(promote->id, true);
  } else if (const auto* const demote = std::get_if<raft::Demote>(&order)) {
    set_role(demote->id, false);
  } else if (const auto* const replace = std::get_if<raft::Replace>(&order)) {
    members.members.erase(replace->voter);
    set_role(replace->learner, true);
  } else {
    members.members.erase(std::get<raft::Remove>(order).id);
  }
  return members;
}

bool have_same_roles(const raft::Configuration& one, const raft::Configuration& other) {
  return std::ranges::equal(one.members, other.members, [](const auto& a, const auto& b) {
    return a.first == b.first && a.second.is_voter == b.second.is_voter &&
           a.second.regains_vote == b.second.regains_vote;
  });
}

std::string find_lost_seat(const raft::Configuration& before, const raft::Configuration& after,
                           const std::set<NodeId>& ordered) {
  const std::set<NodeId> kept = seats_of(after);
  for (const NodeId id : seats_of(before)) {
    if (kept.contains(id)) continue;
    // An order removes a member, or demotes a voter that still has its disk.
    const raft::Member& was = before.members.at(id);
    const auto is = after.members.find(id);
    const bool is_removed = is == after.members.end();
    const bool has_same_disk =
        !is_removed && (was.incarnation.value == 0 || was.incarnation == is->second.incarnation);
    if (ordered.contains(id) && (is_removed || (was.is_voter && has_same_disk))) continue;
    return fmt::format("{} lost its vote for good, although no order took it: '{}' became '{}'",
                       to_string(id), raft::describe(before), raft::describe(after));
  }
  return {};
}

std::string find_needed_absentee(const raft::Configuration& before,
                                 const raft::Configuration& after, const std::set<NodeId>& absent) {
  // A voter whose disk is gone was already missing from the majority.
  std::set<NodeId> missing = absent;
  for (const auto& [id, member] : before.members) {
    const raft::Member* const next = after.find(id);
    if (next != nullptr && !next->is_voter && next->regains_vote) missing.insert(id);
  }
  if (!has_quorum_without(before, missing) || has_quorum_without(after, absent)) return {};
  const auto needed = std::ranges::find_if(absent, [&](NodeId id) { return after.is_voter(id); });
  return fmt::format("'{}' became '{}', whose majority needs {}", raft::describe(before),
                     raft::describe(after), to_string(*needed));
}

}  // namespace keelson::scenarios
