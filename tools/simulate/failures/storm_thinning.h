// The first passes of shrinking a test, or a storm over a cluster. They drop whole pieces, and so
// make all later runs cheaper.
#pragma once

#include "tools/simulate/runs/trials.h"

namespace keelson::simulate {

// Drops parts, then a test's faults, and then its operations. Other runs stay as they are.
void thin_out_storm(WorkerTrials& trials);

}  // namespace keelson::simulate
