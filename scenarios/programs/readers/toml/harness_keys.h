// Reads [[workload]], [[invariant]] and [antithesis].
#pragma once

#include <filesystem>

#include "scenarios/programs/description/system.h"
#include "scenarios/programs/readers/toml/toml_keys.h"

namespace keelson::programs {

// Call it when the system has its machines, clients and storm. Relative paths start at `beside`.
void read_harness(const Keys& file, const std::filesystem::path& beside, System& system);

}  // namespace keelson::programs
