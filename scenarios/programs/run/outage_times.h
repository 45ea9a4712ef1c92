// The run in which calibration measures how a system gets over the loss of a server.
#pragma once

#include "scenarios/base/scenario.h"
#include "scenarios/programs/description/storm_fit.h"
#include "scenarios/programs/run/deployment/prepared.h"

namespace keelson::programs {

// Starts the system, and fills in the times and the vital machines. It checks no promise.
// With `ends_at_crash`, a server that crashes after its restart ends the measurement.
void time_system(scenarios::RunContext& context, const System& system, const RunSettings& settings,
                 PreparedDisks& disks, Calibration& calibration, bool ends_at_crash);

}  // namespace keelson::programs
