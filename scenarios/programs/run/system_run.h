// One run of a described system: it starts, a storm goes over it, and it must recover.
#pragma once

#include "scenarios/base/scenario.h"
#include "scenarios/programs/description/system.h"
#include "scenarios/programs/run/deployment/prepared.h"

namespace keelson::programs {

// `disks` are kept from run to run. No process of the world runs afterwards.
void run_system(scenarios::RunContext& context, const System& system, PreparedDisks& disks);

// Starts the system, and measures how it gets over the loss of a server. It checks no promise.
struct Calibration;
void time_system(scenarios::RunContext& context, const System& system, PreparedDisks& disks,
                 Calibration& calibration, bool ends_at_crash = false);

}  // namespace keelson::programs
