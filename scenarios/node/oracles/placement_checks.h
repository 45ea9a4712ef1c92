// PlacementChecks: judges automatic placement by the configurations and the changes of the shard
// map in the groups' logs. It never asks the planner.
#pragma once

#include <map>
#include <set>
#include <string>

#include "core/kv/shard_map.h"
#include "core/raft/types.h"
#include "scenarios/base/report.h"
#include "sim/true_time.h"

namespace keelson::scenarios {

class PlacementChecks {
 public:
  // Each group starts with the voters n1 to n`founders`. `report` outlives this object.
  PlacementChecks(Report& report, std::size_t groups, std::size_t founders);

  // Fails if a new group has fewer than three voters.
  void on_founded(GroupId group, const raft::Configuration& founders, sim::TrueTime now);
  // Fails if a change leaves a group fewer than three voters, or cuts a bucket in two.
  void on_applied(GroupId group, const raft::Entry& entry, sim::TrueTime now);
  sim::TrueTime last_change() const { return last_change_; }

  // Checks a cluster at rest. `zones` has the machines that are up and stay, and their zones.
  void check_at_rest(const std::map<NodeId, std::string>& zones, sim::TrueTime now);
  // Checks that g0 has no keys at rest, and that this many other groups have some.
  void check_groups_with_keys(std::size_t wanted, sim::TrueTime now);
  const kv::ShardMap& shards() const { return shards_; }
  bool is_member(GroupId group, NodeId machine) const {
    return groups_.at(group).find(machine) != nullptr;
  }

 private:
  void check_machines(GroupId group, const raft::Configuration& configuration, sim::TrueTime now);
  void follow_shards(const raft::Entry& entry, sim::TrueTime now);
  std::set<GroupId> groups_with_keys() const;

  Report& report_;
  kv::ShardMap shards_;
  std::map<GroupId, raft::Configuration> groups_;
  sim::TrueTime last_change_;
};

}  // namespace keelson::scenarios
