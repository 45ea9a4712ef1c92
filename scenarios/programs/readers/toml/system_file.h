// Reads the description of a system from a TOML file.
#pragma once

#include <filesystem>
#include <string>

#include "core/base/result.h"
#include "scenarios/programs/description/system.h"
#include "scenarios/programs/readers/toml/toml_keys.h"

namespace keelson::programs {

// Errors: invalid_argument, with a message that names the file, the line, and what is allowed.
Result<System> read_system(const std::string& path);

// Reads and parses a TOML file. Errors: as above.
Result<toml::table> read_toml(const std::string& path);

// The top-level keys that extend_system() reads.
const Texts& system_keys();

// Adds the machines, clients, actions, storm and promises of `keys` to `system`, which may have
// machines already. A setting that is not given keeps its value. Relative paths start at `beside`.
void extend_system(const Keys& keys, const std::filesystem::path& beside, System& system);

}  // namespace keelson::programs
