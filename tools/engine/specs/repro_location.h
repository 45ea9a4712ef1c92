// Finds the scenario file of a .repro file from any folder, and in a checkout at any path. A
// file means the tree that it lies in, even if the tree that it was recorded in is still there.
#pragma once

#include <span>
#include <string>

#include "sim/shrinking/repro.h"
#include "tools/engine/specs/scenario_spec.h"

namespace keelson::simulate {

// Sets the scenario, the location, the landmarks and the folder of `repro`, which is to be written
// to `repro_path`. A scenario that is part of this program has only its name.
void record_scenario(sim::Repro& repro, const ScenarioSpec& scenario,
                     const std::string& repro_path);

ScenarioSpec scenario_of(const sim::Repro& repro);

// Returns the scenario of `repro`, read from `repro_path`, as it is found from the working
// directory. If its file is not found, that is the recorded one.
// A test is looked for first in the programs of the `given` scenarios.
ScenarioSpec locate_scenario(const sim::Repro& repro, const std::string& repro_path,
                             std::span<const ScenarioSpec> given = {});
// Returns the path of a test's program, or the recorded one if it is not found.
std::string locate_program(const sim::Repro& repro, const std::string& repro_path);

// Replaces the folder wherever the text names it, or a path below it.
void replace_folder(std::string& text, const std::string& old, const std::string& present);

}  // namespace keelson::simulate
