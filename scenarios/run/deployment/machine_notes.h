// Tells the reader of a failure what the storm has done to the machine that the failure names. A
// program's own words rarely say that its disk was damaged, or that it is still shutting down.
#pragma once

#include <string>

#include "scenarios/stage/report.h"

namespace keelson::programs {

// These add to the run's failure if its first line names the machine.

// This one also adds to a wrong history. REQUIRES: the report's evidence is complete.
void note_damaged_disk(scenarios::Report& report, const std::string& machine);
void note_unfinished_stop(scenarios::Report& report, const std::string& machine);

}  // namespace keelson::programs
