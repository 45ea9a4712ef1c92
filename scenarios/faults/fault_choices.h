// Tells the shrinker which choices make up one fault, by the names of their streams.
#pragma once

#include <optional>

#include "sim/shrinking/shrink.h"

namespace keelson::scenarios {

// Returns nothing for a choice that is not part of a single fault.
std::optional<sim::PartOfFault> part_of_fault(const sim::DrawnChoice& choice);

}  // namespace keelson::scenarios
