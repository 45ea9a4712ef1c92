// `keelson-sim keys` prints the keys of a scenario file, as a page or as a JSON Schema.
#pragma once

#include "tools/simulate/command.h"

namespace keelson::simulate {

void add_keys(cli::Command& app, Command& chosen);

}  // namespace keelson::simulate
