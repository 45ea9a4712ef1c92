// Turns the flags of `run storm` into ClusterOptions, and those into a scenario.
#pragma once

#include "core/base/result.h"
#include "scenarios/base/scenario.h"
#include "tools/engine/specs/scenario_spec.h"

namespace keelson::simulate {

// Errors: invalid_argument.
Result<scenarios::Scenario> chosen_storm(const StormChoice& choice);

}  // namespace keelson::simulate
