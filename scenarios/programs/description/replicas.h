// Finds the machines that can hold copies of each other's data, because they run the same thing.
//
// Two services are the same if they have the same image or root, program, scripts, and arguments up
// to the first option. All arguments of an interpreter count. Numbers do not count anywhere, so
// "--id 1" and "--id 2" are alike. Host::replica_group overrides all this.
#pragma once

#include <cstddef>
#include <vector>

#include "scenarios/programs/description/system.h"

namespace keelson::programs {

// Returns, for each thing that runs, the positions of the hosts that run it. A host with several
// services is in several groups. A job that runs once makes no group.
std::vector<std::vector<std::size_t>> replica_groups(const std::vector<const Host*>& hosts);

}  // namespace keelson::programs
