// The addresses and host names of containers.
#pragma once

#include "scenarios/programs/readers/compose/replica.h"

namespace keelson::compose {

// Sets each machine's address and aliases, and its container's networks and names.
Result<void> assign_addresses(const Node& document, Replicas& replicas);

}  // namespace keelson::compose
