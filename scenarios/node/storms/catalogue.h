// The scenarios over Keelson's node. scripts/rows.h shows where their rows are.
#pragma once

#include <string_view>
#include <vector>

#include "scenarios/base/scenario.h"

namespace keelson::scenarios {

// Those of one subject follow each other.
const std::vector<Scenario>& all_scenarios();

// Null when there is none of this name.
const Scenario* find_scenario(std::string_view name);

}  // namespace keelson::scenarios
