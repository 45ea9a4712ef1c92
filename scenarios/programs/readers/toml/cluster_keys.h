// The keys of a scenario file with [cluster], which describes a storm over Keelson's own nodes.
#pragma once

#include "scenarios/programs/readers/toml/key_table.h"

namespace keelson::programs {

// The top level of such a file.
const KeyTable& cluster_file_keys();

}  // namespace keelson::programs
