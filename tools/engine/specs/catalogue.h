// Finds the scenario of a spec, among this program's own or by reading its description.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "core/base/result.h"
#include "scenarios/base/scenario.h"
#include "scenarios/base/secrets/secrets.h"
#include "tools/engine/specs/scenario_spec.h"

namespace keelson::scenarios {
class Recorder;
}  // namespace keelson::scenarios

namespace keelson::simulate {

// Errors: invalid_argument, with what people need to know.
Result<const scenarios::Scenario*> look_up_scenario(const ScenarioSpec& spec);
// The same, with null in the place of an error.
const scenarios::Scenario* find_scenario(const ScenarioSpec& spec);

// Returns null for a scenario in C++, whose first failure ends its run.
scenarios::Recorder* recorder_of(const scenarios::Scenario& scenario);
// Only a file or a command has any. This reads it, unless it has been looked up.
const scenarios::Secrets& secrets_of(const ScenarioSpec& spec);

// Returns the name of files about this run, without an ending: "redis-3" for seed 3 of
// a/redis.toml.
std::string file_stem(const ScenarioSpec& spec, std::uint64_t seed);
// The name of an instance of a test has slashes, which this replaces.
std::string as_file_name(std::string test);
// Returns the position of the last colon of "PROGRAM:TEST", or npos if the name has no such form.
std::size_t colon_before_test(const std::string& name);

// A gate without --scenario runs these.
std::vector<ScenarioSpec> default_scenarios();
// Returns null unless this is a built-in scenario that combines parts.
const scenarios::Deck* deck_of(const ScenarioSpec& spec);

// Finds the simulated tests (tools/gtest) of a program without running it. An argument that was
// meant for after "--" may name any program, which must not run outside the simulator.

// Returns the tests whose names match, sorted. In `pattern`, "*" matches any text.
// Errors: invalid_argument, also if none does.
Result<std::vector<ScenarioSpec>> tests_of_program(const std::string& program,
                                                   const std::string& pattern);

// Returns the one spelling of its path, so that names of tests can be compared.
std::string usual_path_of(const std::string& program);

}  // namespace keelson::simulate
