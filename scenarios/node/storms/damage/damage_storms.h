// Storms that go past the fault budget: they damage every node, the only node, or the others while
// one is replaced. The simulated disks show what still has a good copy, and that is demanded.
#pragma once

#include <vector>

#include "scenarios/stage/scenario.h"

namespace keelson::scenarios {

std::vector<Scenario> damage_storms();

}  // namespace keelson::scenarios
