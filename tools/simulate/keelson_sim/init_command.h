// `keelson-sim init` writes a first scenario file.
#pragma once

#include "tools/simulate/command.h"

namespace keelson::simulate {

void add_init(cli::Command& app, Command& chosen, ScenarioFlags& shared);

}  // namespace keelson::simulate
