// The repair walk: a small world for the repair of damage. It has whole nodes, but no listener gets
// a request, so a run is short.
//
// In each round, a few rows are written while nodes save, compact, stop and start. That leaves
// states and logs of different ages. Then all nodes stop, any of their bytes are damaged, and they
// start again. An operator follows the runbook. repair_checks.h checks each decision on the way.
#pragma once

#include "scenarios/base/scenario.h"

namespace keelson::scenarios {

Scenario repair_walk();

}  // namespace keelson::scenarios
