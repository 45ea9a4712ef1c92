// The tour of replicas: after the storm, it takes each server away in turn, and reads the others.
#pragma once

#include "scenarios/programs/run/running_system.h"

namespace keelson::programs {

// A follower that passes reads on hides its own data until it leads. The tour demands no answer,
// but checks those that it gets.
void tour_replicas(const RunningSystem& running);

}  // namespace keelson::programs
