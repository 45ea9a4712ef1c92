// The scenario raft_walk: a random walk over bare Raft cores, with the nodes and the invariants of
// the exhaustive search (scenarios/node/explore).
//
// Each seed draws its own weights for the actions, and turns many off. Time jumps to the deadline
// of one node, so an election costs a dozen steps. Faults tend to follow an election or a change of
// members at once. At the end all faults stop, and every member must apply a new entry.
#pragma once

#include "scenarios/base/scenario.h"

namespace keelson::scenarios {

Scenario raft_walk();

}  // namespace keelson::scenarios
