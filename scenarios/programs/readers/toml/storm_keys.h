// Reads [storm], and the commands of operators: [[action]] and [[setup]].
#pragma once

#include "scenarios/programs/description/system.h"
#include "scenarios/programs/readers/toml/toml_keys.h"

namespace keelson::programs {

// Call it once, before the first [storm] is read. Each [storm] can then only take some away.
void allow_occasional_faults(System& system);
// REQUIRES: the system has its machines.
void read_storm(const Keys& file, System& system);
void read_operator_commands(const Keys& file, System& system);

}  // namespace keelson::programs
