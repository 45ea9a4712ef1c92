// Besides its choices, a run of a scenario file depends on images, programs, their files and their
// sources.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "scenarios/base/suite_part.h"
#include "sim/shrinking/repro.h"
#include "tools/engine/specs/scenario_spec.h"
#include "tools/engine/this_program.h"

namespace keelson::simulate {

// Empty for a scenario that is part of this program. REQUIRES: the scenario has been looked up.
InputDigests inputs_of(const ScenarioSpec& scenario);

// Caches, logs and reports also lie in a command's folder, and differ from shard to shard.
bool is_code(const std::string& relative, const std::string& path);
std::string digest_of_content(const std::string& path);

// Returns a digest of the code that the scenario tests. It is the same in every checkout.
// REQUIRES: a tested command has had its baseline.
std::string tested_build(const ScenarioSpec& scenario);

// Prints a warning if the run was recorded with other inputs than its scenario has now.
void warn_of_other_inputs(const std::string& file, const sim::Repro& repro);

// Hands the folder to the readers of scenario files, in this process and in its workers.
Result<void> use_images(const std::string& folder);

// Returns the real paths of those inputs that are programs of this computer.
std::set<std::string> programs_of(const ScenarioSpec& scenario);

// The source files in a command's folder, and the lines of them that a change has touched.

bool is_source(const std::string& path);

// Returns sorted, relative paths. It leaves out hidden folders, and those of package managers.
std::vector<std::string> list_sources(const std::string& folder);

// Compares the folder with `before`. If that is empty, it asks Git for what is not committed, or
// else for the last commit. Of a large change, it returns a sample.
scenarios::ChangedLines changed_lines(const std::string& folder, const std::string& before);

}  // namespace keelson::simulate
