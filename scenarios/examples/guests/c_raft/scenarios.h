// A scenario for each promise of the library.
#pragma once

#include <keelson/main.h>

#include <vector>

namespace keelson::c_raft {

std::vector<scenarios::Scenario> all_scenarios();

}  // namespace keelson::c_raft
