// A scenario for each promise of the library.
#pragma once

#include <vector>

#include "scenarios/base/scenario.h"

namespace keelson::c_raft {

std::vector<scenarios::Scenario> all_scenarios();

}  // namespace keelson::c_raft
