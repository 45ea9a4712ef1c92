// Many large requests at once: see crowds.cc.
#pragma once

#include "scenarios/stage/scenario.h"

namespace keelson::scenarios {

Scenario crowds();

}  // namespace keelson::scenarios
