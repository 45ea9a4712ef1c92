// Reads the [[machine]] tables, with their services and start order.
#pragma once

#include <filesystem>
#include <vector>

#include "scenarios/programs/description/system.h"
#include "scenarios/programs/readers/toml/toml_keys.h"

namespace keelson::programs {

// Adds the machines of `file` to the system. Returns the keys of each.
std::vector<Keys> read_machines(const Keys& file, const std::filesystem::path& beside,
                                System& system);

}  // namespace keelson::programs
