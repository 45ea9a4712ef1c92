// The first passes of shrinking a storm over a cluster. They make all later runs cheaper.
#pragma once

#include "tools/simulate/runs/trials.h"

namespace keelson::simulate {

// Removes parts first, and then a test's needless faults and noise. Other runs stay as they are.
void thin_out_storm(WorkerTrials& trials);

}  // namespace keelson::simulate
