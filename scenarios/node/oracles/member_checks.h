// The rules for a change of a group's members. Each find_ function compares two configurations,
// and returns what is wrong, or an empty text.
#pragma once

#include <set>
#include <string>

#include "core/raft/raft_node.h"
#include "core/raft/types.h"

namespace keelson::scenarios {

// Returns the voters, and the members that get their vote back after the loss of a disk.
std::set<NodeId> seats_of(const raft::Configuration& members);

// Returns the members that the order asks for. It is this oracle's own reading of each order.
raft::Configuration members_after(raft::Configuration members,
                                  const raft::ConfigurationChange& order);
// True if both have the same members in the same roles.
bool have_same_roles(const raft::Configuration& one, const raft::Configuration& other);

// Only an order takes a member's seat, so a node that loses its disk keeps it. `ordered` has
// the members for which an operator or a planner may have given one.
std::string find_lost_seat(const raft::Configuration& before, const raft::Configuration& after,
                           const std::set<NodeId>& ordered);

// A configuration is in force before it is committed, and no leader can take it back. So a leader
// must not propose one whose majority needs a node that it has not heard for long.
std::string find_needed_absentee(const raft::Configuration& before,
                                 const raft::Configuration& after, const std::set<NodeId>& absent);

}  // namespace keelson::scenarios
