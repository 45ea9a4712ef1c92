// Scenarios that files describe: .toml files and Compose files. A command after "--" counts as such
// a file. Only keelson-sim has these.
#pragma once

#include <string>

#include "core/base/result.h"
#include "scenarios/base/scenario.h"
#include "tools/engine/specs/scenario_spec.h"
#include "tools/engine/this_program.h"

namespace keelson::simulate {

// See ThisProgram::read_scenario.
Result<scenarios::Scenario> read_scenario_file(const ScenarioSpec& spec);
// See ThisProgram::digest_inputs.
InputDigests digest_inputs_of_file(const ScenarioSpec& spec);

// Returns one line for each ability that this computer lacks, with what follows from that.
std::string missing_abilities();

}  // namespace keelson::simulate
