// A script in which one follower has the last copy, and little space.
#pragma once

#include "scenarios/stage/scenario.h"

namespace keelson::scenarios {

Scenario last_copy();

}  // namespace keelson::scenarios
