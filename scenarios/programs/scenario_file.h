// A scenario that a file describes: packaged programs in a storm. START HERE.
#pragma once

#include <string>

#include "core/base/result.h"
#include "scenarios/stage/scenario.h"

namespace keelson::programs {

// `name` is the file's path, perhaps with a suffix (scenarios/stage/scenario_name.h). Errors:
// invalid_argument, if the file is wrong; unsupported, if this computer cannot run packaged
// programs.
Result<scenarios::Scenario> read_scenario(const std::string& name);

}  // namespace keelson::programs
