// A program that builds a System may describe a machine by Host::program and Host::files alone.
#pragma once

#include "scenarios/programs/description/system.h"

namespace keelson::programs {

// Returns the system with those fields turned into services and files of Host::program.
System without_short_forms(System system);

}  // namespace keelson::programs
