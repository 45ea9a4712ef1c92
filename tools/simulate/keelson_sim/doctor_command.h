// `keelson-sim doctor` says what this computer lacks for running programs, and how to get it.
#pragma once

#include "tools/simulate/command.h"

namespace keelson::simulate {

void add_doctor(cli::Command& app, Command& chosen);

}  // namespace keelson::simulate
