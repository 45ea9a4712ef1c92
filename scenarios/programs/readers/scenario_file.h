// A scenario that a file describes: packaged programs in a storm. START HERE.
#pragma once

#include <functional>
#include <string>

#include "core/base/result.h"
#include "scenarios/base/fault_selection.h"
#include "scenarios/base/scenario.h"

namespace keelson::programs {

struct System;

// `name` is the file's path, perhaps with a suffix (scenarios/base/fault_selection.h). Errors:
// invalid_argument, if the file is wrong; unsupported, if this computer cannot run packaged
// programs.
Result<scenarios::Scenario> read_scenario(const std::string& name);

// The same for a file of any format, which `read` knows.
using SystemReader = std::function<Result<System>(const std::string& path)>;
Result<scenarios::Scenario> read_scenario(const std::string& name, const SystemReader& read);

// The same for a system that is read already. The errors do not name its file.
Result<scenarios::Scenario> scenario_of(const std::string& name, System system,
                                        const scenarios::FaultSelection& faults);

}  // namespace keelson::programs
