// Reads the keys by which a file says what is no news: `may_crash`, [[accept]] and [[blind_spot]].
#pragma once

#include "scenarios/system/system.h"
#include "scenarios/system/toml/toml_keys.h"

namespace keelson::programs {

// `file` has the keys of the top level.
void read_known_failures(const Keys& file, System& system);

}  // namespace keelson::programs
