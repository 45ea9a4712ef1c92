// Scenarios that files describe: .toml files and Compose files. Only keelson-sim has these.
#pragma once

#include <string>

#include "core/base/result.h"
#include "scenarios/stage/scenario.h"
#include "tools/simulate/this_program.h"

namespace keelson::simulate {

// See ThisProgram::read_scenario.
Result<scenarios::Scenario> read_scenario_file(const std::string& name);
// See ThisProgram::digest_inputs.
InputDigests digest_inputs_of_file(const std::string& name);

}  // namespace keelson::simulate
