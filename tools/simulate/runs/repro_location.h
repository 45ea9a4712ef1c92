// Finds the scenario file of a .repro file from any folder, and in a checkout at any path.
#pragma once

#include <string>

#include "sim/shrinking/repro.h"

namespace keelson::simulate {

// Returns the path from the folder of `repro_path` to the scenario's file. Empty for a scenario
// that is part of this program.
std::string location_of(const std::string& scenario, const std::string& repro_path);

// Returns the name under which the scenario of `repro`, read from `repro_path`, is found from the
// working directory. If its file is not found, that is the recorded name.
std::string locate_scenario(const sim::Repro& repro, const std::string& repro_path);

}  // namespace keelson::simulate
