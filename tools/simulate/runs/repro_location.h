// Finds the scenario file of a .repro file from any folder, and in a checkout at any path. A
// file means the tree that it lies in, even if the tree that it was recorded in is still there.
#pragma once

#include <string>

#include "sim/shrinking/repro.h"

namespace keelson::simulate {

// Sets the location, the landmarks and the folder of `repro`, which is to be written to
// `repro_path`. A scenario that is part of this program has none.
void record_location(sim::Repro& repro, const std::string& repro_path);

// Returns the name under which the scenario of `repro`, read from `repro_path`, is found from the
// working directory. If its file is not found, that is the recorded name.
std::string locate_scenario(const sim::Repro& repro, const std::string& repro_path);

}  // namespace keelson::simulate
