// The flag --faults, which limits the faults of a scenario file.
#pragma once

#include <string>

#include "core/base/result.h"
#include "tools/command_line.h"

namespace keelson::simulate {

void add_faults_flag(cli::Command& command);
bool has_faults_flag();

// Returns the name of the scenario with the flag's limit, or `scenario` if the flag was not given.
// Errors: invalid_argument if it was given, and `scenario` is not a scenario file.
Result<std::string> with_faults_flag(const std::string& scenario);

}  // namespace keelson::simulate
