// Applies --faults, --with and --without to a system, as the same keys of [storm] and [aws] would.
#pragma once

#include "core/base/result.h"
#include "scenarios/stage/fault_selection.h"
#include "scenarios/system/system.h"

namespace keelson::programs {

// Errors: invalid_argument, with the flag.
Result<void> select_faults(const scenarios::FaultSelection& selection, System& system);

}  // namespace keelson::programs
