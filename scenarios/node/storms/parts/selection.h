// Chooses the parts of one run.
#pragma once

#include <vector>

#include "core/base/result.h"
#include "scenarios/node/storms/parts/part.h"
#include "scenarios/stage/dealer.h"
#include "sim/choices.h"

namespace keelson::scenarios {

struct PartWishes {
  std::vector<Odds> odds = {};  // These replace the table's. A part with 0 is left out.
  // Otherwise a run has only the parts above, and those that they cannot do without.
  bool draws_others = false;
  std::uint32_t needs = 0;  // Only a part with Odds::kAlways may weaken these guarantees.
  bool is_dealt = false;    // The seed may name parts of storm_deck().
};

// Returns parts that fit each other, in the order of the table. Each part has its own stream of
// choices, so a new row leaves stored failures as they are. Errors: invalid_argument, if a name is
// unknown, or if a part with Odds::kAlways does not fit.
Result<std::vector<const StormPart*>> select_parts(sim::Choices& choices, const PartWishes& wishes);

// These two describe the scenario `storm`.
PartWishes wishes_of_storm();
const Deck& storm_deck();

}  // namespace keelson::scenarios
