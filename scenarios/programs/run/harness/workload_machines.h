// A harness keeps its model of the system on the machines of its workload, and expects those to
// stay up. Antithesis is told at the launch which ones they are, so the files do not say it.
#pragma once

#include "scenarios/programs/description/system.h"

namespace keelson::programs {

// Takes the faults from those machines, unless no other is left. A guess adds a warning to runs.
void spare_workload_machines(System& system);

}  // namespace keelson::programs
