// The storm whose seed draws all its parts, and the presets that make one part certain.
#pragma once

#include <vector>

#include "scenarios/stage/scenario.h"

namespace keelson::scenarios {

Scenario one_storm();
std::vector<Scenario> small_presets();

}  // namespace keelson::scenarios
