// Tested by the planted bugs of the planner in tests/mutants.
#include "scenarios/node/oracles/placement_checks.h"

#include <fmt/format.h>

#include <algorithm>

#include "core/kv/command.h"
#include "core/raft/epoch.h"
#include "core/raft/messages.h"
#include "scenarios/node/oracles/quorum_checks.h"

namespace keelson::scenarios {

PlacementChecks::PlacementChecks(Report& report, std::size_t groups, std::size_t founders)
    : report_(report) {
  for (std::size_t group = 0; group < groups; ++group) {
    for (std::size_t id = 1; id <= founders; ++id) groups_[GroupId(group)].members[NodeId(id)] = {};
  }
}

void PlacementChecks::on_founded(GroupId group, const raft::Configuration& founders,
                                 sim::TrueTime now) {
  if (!groups_.try_emplace(group, founders).second) return;
  last_change_ = now;
  report_.reached("growth: a group was created");
  if (founders.voters_count() >= 3) return;
  report_.fail("placement", "too few voters", to_string(group) + " began with too few voters", now);
}

std::set<GroupId> PlacementChecks::groups_with_keys() const {
  std::set<GroupId> groups;
  for (const kv::Shard& shard : shards_.shards()) groups.insert(shard.group);
  return groups;
}

// A change names the version that it rests on, so one that is applied again has no effect.
void PlacementChecks::follow_shards(const raft::Entry& entry, sim::TrueTime now) {
  const auto stamped = kv::decode_command(entry.data);
  const auto* const change = stamped ? std::get_if<kv::ChangeShards>(&stamped->command) : nullptr;
  if (change == nullptr || change->version != shards_.version()) return;
  const std::size_t before = groups_with_keys().size();
  const bool is_of_default_group = shards_.move() && shards_.move()->source == GroupId(0);
  if (!shards_.apply(change->change)) return;
  last_change_ = now;
  if (groups_with_keys().size() < before && !is_of_default_group) {
    report_.reached("growth: two groups were merged");
  }
  constexpr std::size_t kSpreadBytes = 2;
  const auto* const split = std::get_if<kv::SplitShard>(&change->change);
  if (split != nullptr && split->at.size() > kSpreadBytes) {
    report_.fail("placement", "cut", "a shard was split inside a bucket", now);
  }
}

void PlacementChecks::check_groups_with_keys(std::size_t wanted, sim::TrueTime now) {
  const std::set<GroupId> groups = groups_with_keys();
  if (groups.size() == wanted && !groups.contains(GroupId(0))) return;
  report_.fail("placement", "groups with keys",
               fmt::format("at rest, {} groups have keys, from {} on; {} besides g0 should",
                           groups.size(), to_string(*groups.begin()), wanted),
               now);
}

// A joint configuration has the new voters as its members.
void PlacementChecks::check_machines(GroupId group, const raft::Configuration& configuration,
                                     sim::TrueTime now) {
  std::set<NodeId> machines;
  for (const auto& [id, member] : configuration.members) {
    if (!member.is_voter) continue;
    if (core_of(id) > 0) report_.reached("growth: a replica went to a sibling");
    if (machines.insert(machine_of(id)).second) continue;
    report_.fail("placement", "shared machine",
                 to_string(group) + " has two voters on " + to_string(machine_of(id)), now);
  }
}

void PlacementChecks::on_applied(GroupId group, const raft::Entry& entry, sim::TrueTime now) {
  if (group == GroupId(0) && entry.kind == raft::EntryKind::command) follow_shards(entry, now);
  if (!raft::is_configuration(entry.kind) || entry.index <= groups_.at(group).index) return;
  const auto next = raft::decode_configuration(entry.data);
  CHECK(next.has_value());
  // A member that has lost its disk stays, without its vote. That is not the planner's doing.
  std::size_t kept = 0;
  for (const auto& [id, member] : next->members)
    kept += member.is_voter || member.regains_vote ? 1 : 0;
  // Neither is a recovery, which begins an epoch with the survivors.
  const bool has_shrunk = epoch_of_index(entry.index) == epoch_of_index(groups_[group].index) &&
                          next->voters_count() < groups_[group].voters_count();
  groups_[group] = *next;
  last_change_ = now;
  if (next->is_joint()) report_.reached("growth: a replica was replaced");
  check_machines(group, *next, now);
  if (kept >= 3 || !has_shrunk) return;
  report_.fail("placement", "too few voters",
               fmt::format("{} has {} voters", to_string(group), next->voters_count()), now);
}

void PlacementChecks::check_at_rest(const std::map<NodeId, std::string>& zones, sim::TrueTime now) {
  const auto demand = [&](bool holds, const std::string& who, const char* what) {
    if (!holds) report_.fail("placement", what, fmt::format("at rest, {} has {}", who, what), now);
  };
  std::map<NodeId, std::size_t> held;
  std::set<NodeId> machines;
  for (const auto& [id, zone] : zones) machines.insert(machine_of(id));
  const std::size_t default_voters = std::min<std::size_t>(5, machines.size());
  for (const auto& [group, configuration] : groups_) {
    const bool is_default = group == GroupId(0);
    const std::string name = to_string(group);
    demand(configuration.voters_count() == (is_default ? default_voters : 3), name,
           "the wrong number of voters");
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
