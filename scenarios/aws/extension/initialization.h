// Runs the initialization scripts of a replaced LocalStack, with the programs of this computer.
#pragma once

#include "scenarios/stage/report.h"
#include "scenarios/system/system.h"

namespace keelson::programs {

// Adds a machine that runs the scripts once, and lets all services wait for it.
void add_initialization(const AwsSettings& aws, System& system);

// LocalStack goes on after a script has failed, so that is only a warning. `report` outlives the
// program, which is that of the added machine.
void warn_of_failed_scripts(scenarios::Report& report, packaged::Program& program);

}  // namespace keelson::programs
