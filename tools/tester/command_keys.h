// Turns a command into a system. Each flag stands for a key of a scenario file, so the readers of
// those keys check its value and supply the defaults.
#pragma once

#include "core/base/result.h"
#include "scenarios/programs/description/system.h"
#include "scenarios/programs/readers/toml/toml_keys.h"
#include "tools/engine/specs/scenario_spec.h"

namespace keelson::simulate {

toml::table keys_of(const CommandScenario& command);

// Relative paths start at the working directory. Errors: invalid_argument.
Result<programs::System> system_of(const CommandScenario& command);

}  // namespace keelson::simulate
