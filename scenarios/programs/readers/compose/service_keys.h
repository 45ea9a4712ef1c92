// The keys of a service in the Compose Specification, and which of them the simulator refuses.
#pragma once

#include <string>

#include "scenarios/programs/readers/compose/yaml.h"

namespace keelson::compose {

// Returns all keys, with blanks between them.
std::string service_keys();

// Refuses what would change the service's meaning and is not supported. It is in its long forms.
Result<void> check_supported(const Node& service);

}  // namespace keelson::compose
