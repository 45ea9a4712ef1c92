// The subcommands that only keelson-sim has, for scenario files.
#pragma once

#include "tools/simulate/command.h"

namespace keelson::simulate {

// `keelson-sim doctor` says what this computer lacks for running programs, and how to get it.
void add_doctor(cli::Command& app, Command& chosen);

// `keelson-sim init` writes a first scenario file.
void add_init(cli::Command& app, Command& chosen, ScenarioFlags& shared);

// `keelson-sim keys` prints the keys of a scenario file, as a page or as a JSON Schema.
void add_keys(cli::Command& app, Command& chosen);

}  // namespace keelson::simulate
