// Storms that aim at the probe's claim and at the shortcuts of elections.
#pragma once

#include <vector>

#include "scenarios/stage/scenario.h"

namespace keelson::scenarios {

std::vector<Scenario> claim_storms();

}  // namespace keelson::scenarios
