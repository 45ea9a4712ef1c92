// Knows which choices make up a fault, by the table of streams.
#pragma once

#include <optional>

#include "sim/shrinking/shrink.h"

namespace keelson::scenarios {

// Returns nothing for a choice that is not part of a single fault.
std::optional<sim::PartOfFault> part_of_fault(const sim::DrawnChoice& choice);

// True if the choice helps to make a fault strike. Preemptions and the faults of AWS count here.
bool causes_fault(const sim::DrawnChoice& choice);

// A neighbour of a run has the same faults. They are a little longer, earlier or later, or all else
// is drawn anew.
struct Neighbour {
  sim::ChoicesByStream fixed;
  std::optional<sim::Choices::Redraw> redraw = {};
};
Neighbour draw_neighbour(const sim::ChoicesByStream& run, std::uint64_t seed);

}  // namespace keelson::scenarios
