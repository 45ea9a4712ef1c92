// Finds the simulated tests (tools/gtest) of a program without running it. An argument that was
// meant for after "--" may name any program, which must not run outside the simulator.
#pragma once

#include <string>
#include <vector>

#include "core/base/result.h"
#include "tools/simulate/specs/scenario_spec.h"

namespace keelson::simulate {

// Returns the tests whose names match, sorted. In `pattern`, "*" matches any text.
// Errors: invalid_argument, also if none does.
Result<std::vector<ScenarioSpec>> tests_of_program(const std::string& program,
                                                   const std::string& pattern);

// Returns the one spelling of its path, so that names of tests can be compared.
std::string usual_path_of(const std::string& program);

}  // namespace keelson::simulate
