// Tested by the planted bugs of the planner in tests/mutants.
#include "scenarios/oracles/placement_checks.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>

#include "core/raft/messages.h"

namespace keelson::scenarios {

PlacementChecks::PlacementChecks(Report& report, std::size_t groups, std::size_t founders)
    : report_(report) {
  for (std::size_t group = 0; group < groups; ++group) {
    for (std::size_t id = 1; id <= founders; ++id) groups_[GroupId(group)].members[NodeId(id)] = {};
  }
}

void PlacementChecks::on_applied(GroupId group, const raft::Entry& entry, sim::TrueTime now) {
  if (!raft::is_configuration(entry.kind) || entry.index <= groups_.at(group).index) return;
  const auto next = raft::decode_configuration(entry.data);
  CHECK(next.has_value());
  // A member that has lost its disk stays, without its vote. That is not the planner's doing.
  std::size_t kept = 0;
  for (const auto& [id, member] : next->members)
    kept += member.is_voter || member.regains_vote ? 1 : 0;
  const bool has_shrunk = next->voters_count() < groups_[group].voters_count();
  groups_[group] = *next;
  last_change_ = now;
  if (next->is_joint()) report_.reached("growth: a replica was replaced");
  if (kept >= 3 || !has_shrunk) return;
  report_.fail("placement", "too few voters",
               fmt::format("{} has {} voters", to_string(group), next->voters_count()), now);
}

void PlacementChecks::check_at_rest(const std::map<NodeId, std::string>& zones, sim::TrueTime now) {
  const auto demand = [&](bool holds, const std::string& who, const char* what) {
    if (!holds) report_.fail("placement", what, fmt::format("at rest, {} has {}", who, what), now);
  };
  std::map<NodeId, std::size_t> held;
  for (const auto& [group, configuration] : groups_) {
    const bool is_default = group == GroupId(0);
    const std::string name = to_string(group);
    demand(
        configuration.voters_count() == (is_default ? std::min<std::size_t>(5, zones.size()) : 3),
        name, "the wrong number of voters");
    std::set<std::string> used;
    for (const auto& [id, member] : configuration.members) {
      demand(!member.is_voter || zones.contains(id), name, "a voter that is gone");
      if (is_default || !zones.contains(id)) continue;
      demand(member.is_voter, name, "a learner");
      demand(zones.at(id).empty() || used.insert(zones.at(id)).second, name,
             "two voters in a zone");
      ++held[id];
    }
  }
  for (const auto& [one, zone] : zones) {
    for (const auto& [other, other_zone] : zones) {
      demand(zone != other_zone || held[one] < held[other] + 2, to_string(one),
             "two groups more than another machine of its zone");
    }
  }
}

}  // namespace keelson::scenarios
