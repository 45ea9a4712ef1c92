// PlacementChecks: judges automatic placement by the configurations in the groups' logs. It never
// asks the planner.
#pragma once

#include <map>
#include <string>

#include "core/raft/types.h"
#include "scenarios/stage/report.h"
#include "sim/true_time.h"

namespace keelson::scenarios {

class PlacementChecks {
 public:
  // Each group starts with the voters n1 to n`founders`. `report` outlives this object.
  PlacementChecks(Report& report, std::size_t groups, std::size_t founders);

  // Fails if a change leaves a group fewer than three voters.
  void on_applied(GroupId group, const raft::Entry& entry, sim::TrueTime now);
  sim::TrueTime last_change() const { return last_change_; }

  // Checks a cluster at rest. `zones` has the machines that are up and stay, and their zones.
  void check_at_rest(const std::map<NodeId, std::string>& zones, sim::TrueTime now);
  bool is_member(GroupId group, NodeId machine) const {
    return groups_.at(group).find(machine) != nullptr;
  }

 private:
  Report& report_;
  std::map<GroupId, raft::Configuration> groups_;
  sim::TrueTime last_change_;
};

}  // namespace keelson::scenarios
