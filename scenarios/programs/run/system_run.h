// One run of a described system: it starts, a storm goes over it, and it must recover.
#pragma once

#include <functional>

#include "scenarios/base/scenario.h"
#include "scenarios/programs/description/run_settings.h"
#include "scenarios/programs/description/system.h"
#include "scenarios/programs/run/deployment/prepared.h"

namespace keelson::programs {

// `disks` are kept from run to run. No process of the world runs afterwards.
void run_system(scenarios::RunContext& context, const System& system, const RunSettings& settings,
                PreparedDisks& disks);

// Takes the place of the storm. Returns true if all services must be alive afterwards.
struct RunningSystem;
using Trial = std::function<bool(const RunningSystem& running)>;

// Starts the system, and hands it to `trial`. Its failures have Sign::trial.
void try_system(scenarios::RunContext& context, const System& system, const RunSettings& settings,
                PreparedDisks& disks, const Trial& trial);

}  // namespace keelson::programs
