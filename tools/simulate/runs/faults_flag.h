// The flags --faults, --with and --without, which select the faults of a scenario file.
#pragma once

#include <string>

#include "core/base/result.h"
#include "scenarios/stage/fault_selection.h"

namespace keelson::simulate {

// All commands share it, since a process runs only one.
scenarios::FaultSelection& faults_of_flags();
bool has_faults_flag();

// Returns the name of the scenario with those faults, or `scenario` if no flag was given.
// Errors: invalid_argument if one was given, and `scenario` is not a scenario file.
Result<std::string> with_faults_flag(const std::string& scenario);

}  // namespace keelson::simulate
