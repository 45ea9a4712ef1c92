// When a service starts, how its health is checked, and what happens when it exits.
#pragma once

#include "scenarios/programs/readers/compose/replica.h"

namespace keelson::compose {

// Sets the dependencies, health check and restart policy of each replica's only service.
Result<void> set_supervision(Replicas& replicas);

// Gives the system the time that its health checks may take, and a moment without faults in which
// a service that has no check can fail to start.
void allow_time_to_start(const Replicas& replicas, programs::System& system);

}  // namespace keelson::compose
