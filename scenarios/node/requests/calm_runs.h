// The scenarios without faults, in which a request costs least.
#pragma once

#include <vector>

#include "scenarios/stage/scenario.h"

namespace keelson::scenarios::requests {

// Returns calm_requests and calm_tours.
std::vector<Scenario> calm_runs();

}  // namespace keelson::scenarios::requests
