// Reads [[client]].
#pragma once

#include <filesystem>
#include <vector>

#include "scenarios/programs/description/system.h"
#include "scenarios/programs/readers/toml/toml_keys.h"

namespace keelson::programs {

const Texts& client_keys();

// It may ask `machines`. The other arguments are those of read_host().
Client read_client(const Keys& keys, std::size_t position, const std::vector<Host>& machines,
                   const std::filesystem::path& beside);

}  // namespace keelson::programs
