// What an operator does inside the nodes' processes. These functions run the world, and return
// false if the run has failed. Scripts use them through ClusterScript.
#pragma once

#include <functional>

#include "scenarios/node/cluster/cluster.h"
#include "scenarios/stage/scenario.h"

namespace keelson::scenarios {

// These two stand for the number of a node.
inline constexpr std::size_t kAnyNode = 0;        // Each attempt goes to the next one.
inline constexpr std::size_t kLeader = SIZE_MAX;  // Whichever leads the group at the moment.

using NodeWork = std::function<bool(Node&, Deadline)>;

// Repeats the work in the process of node `number` until it returns true. After 20 s the run fails
// with the message `what`. REQUIRES: the node is not paused meanwhile.
bool achieve_in_node(RunContext& context, Cluster& cluster, std::size_t number, const char* what,
                     const NodeWork& work, GroupId group = GroupId(0));

// Turns placement on. The planner creates no groups, and a machine is lost after a second of
// silence.
bool turn_placement_on(RunContext& context, Cluster& cluster);

// Does the same, and waits until g0 has no keys, each other group has three voters, and one of them
// is a sibling if machines have several cores. REQUIRES: a healthy cluster of at least three
// groups.
bool spread_groups(RunContext& context, Cluster& cluster);

}  // namespace keelson::scenarios
