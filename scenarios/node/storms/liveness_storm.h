// A storm whose faults are followed by a liveness phase: see liveness_storm.cc.
#pragma once

#include "scenarios/stage/scenario.h"

namespace keelson::scenarios {

Scenario liveness_storm();

}  // namespace keelson::scenarios
