// Reads any file that describes a system: a Compose file, a .toml file that names Compose files, or
// a .toml file alone. START HERE. docs/testing/compose.md is the manual.
//
//   YAML files --project.h--> normal form --translation.h--> programs::System
#pragma once

#include <filesystem>
#include <functional>
#include <map>
#include <string>

#include "scenarios/programs/description/system.h"
#include "scenarios/programs/readers/compose/project.h"
#include "scenarios/programs/readers/compose/variables.h"

namespace keelson::compose {

// The digests of what a run depends on, by names such as "image redis:7".
using InputDigests = std::map<std::string, std::string>;

struct Description {
  programs::System system;
  std::function<InputDigests()> digest_inputs;  // It reads every program, so it takes a moment.
};

// Returns the folder in which the tester keeps its caches. Errors: invalid_argument.
Result<std::filesystem::path> cache_folder(const Variables& environment);

// `environment` is this process's. Errors: invalid_argument.
Result<Description> read_description(const std::string& path, const Variables& environment);

// The section `x-keelson` at the top of a Compose file, which takes the keys of a .toml file.
// Adds what the section says to the system, and the defaults for what it does not say. An error has
// the line of the Compose file.
Result<void> apply_own_section(const Project& project, programs::System& system);

}  // namespace keelson::compose
