// The part of the command line that chooses a scenario: an argument or a command after "--", and
// the flags that change it.
#pragma once

#include <string>
#include <vector>

#include "core/base/result.h"
#include "tools/simulate/specs/scenario_spec.h"

namespace keelson::simulate {

// The flags are stored here. All subcommands share it, since a process runs only one. Without
// `words`, only its lists of faults may be set, and they apply to a scenario file.
CommandScenario& command_of_flags();
bool has_faults_flag();

// Moves "-- COMMAND" from `arguments`, which lack the program's name, to command_of_flags().
// Errors: invalid_argument.
Result<void> take_command(std::vector<std::string>& arguments);
// Call it after parsing. Unless it `keeps_secrets`, a secret of --env moves to this process's
// environment, so that reports and .repro files lack it. Errors: invalid_argument.
Result<void> complete_command(bool keeps_secrets);

// True if `argument` stands for a scenario file or a command, and not for a .repro file.
bool describes_scenario(const std::string& argument);
// An empty `argument` stands for the command. Errors: invalid_argument.
Result<ScenarioSpec> chosen_scenario(const std::string& argument);
// Returns the scenario with the faults of the flags. Errors: invalid_argument, if it is built in.
Result<ScenarioSpec> with_faults_flag(ScenarioSpec scenario);

}  // namespace keelson::simulate
