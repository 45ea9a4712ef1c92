// Finds a scenario in another checkout, which stands for the working directory.
#pragma once

#include <set>
#include <string>

#include "core/base/result.h"
#include "tools/engine/specs/scenario_spec.h"

namespace keelson::simulate {

// `checkout` is canonical. Errors: invalid_argument: the scenario cannot be run there.
Result<ScenarioSpec> scenario_in_checkout(ScenarioSpec scenario, const std::string& checkout);

// A scenario there may still run today's code, for example an installed copy of it, and would then
// excuse every new bug. `files` are those that its baseline has used. Errors: invalid_argument.
Result<void> check_is_other_code(const ScenarioSpec& here, const ScenarioSpec& there,
                                 const std::string& checkout, const std::set<std::string>& files);

// The gate itself may run the code from before the change, if that was installed last. `files` are
// those that its baseline has used. Errors: invalid_argument.
Result<void> check_is_present_code(const ScenarioSpec& here, const std::string& checkout,
                                   const std::set<std::string>& files);

}  // namespace keelson::simulate
