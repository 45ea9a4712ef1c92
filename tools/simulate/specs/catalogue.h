// Finds the scenario of a spec, among this program's own or by reading its description.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "core/base/result.h"
#include "scenarios/stage/scenario.h"
#include "tools/simulate/specs/scenario_spec.h"

namespace keelson::simulate {

// Errors: invalid_argument, with what people need to know.
Result<const scenarios::Scenario*> look_up_scenario(const ScenarioSpec& spec);
// The same, with null in the place of an error.
const scenarios::Scenario* find_scenario(const ScenarioSpec& spec);

// Returns the name of files about this run, without an ending: "redis-3" for seed 3 of
// a/redis.toml.
std::string file_stem(const ScenarioSpec& spec, std::uint64_t seed);

// A gate without --scenario runs these.
std::vector<ScenarioSpec> default_scenarios();
// Returns null unless this is a built-in scenario that combines parts.
const scenarios::Deck* deck_of(const ScenarioSpec& spec);

}  // namespace keelson::simulate
