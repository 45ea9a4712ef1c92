// Edits of a script (fault_script.h) that may bring its failure back more often.
//
// The exact shrinker cuts each fault to the edge of failure for one run. Other seeds need room to
// spare, so these edits stretch, move and repeat faults. All stay within the bounds of the storm,
// so that a correct program survives them. A line that cannot be read is left out.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "scenarios/base/scripted_run.h"

namespace keelson::programs {

// In each of these lists, the most promising script comes first.
std::vector<sim::Script> shorter_scripts(const sim::Script& script);
std::vector<sim::Script> stronger_scripts(const sim::Script& script,
                                          const scenarios::StormBounds& bounds);
std::vector<sim::Script> scripts_with_other_conditions(const sim::Script& script,
                                                       const scenarios::StormBounds& bounds);

// Draws other times and lengths.
sim::Script with_other_times(const sim::Script& script, const scenarios::StormBounds& bounds,
                             std::uint64_t seed);
// Draws sites near those of the aimed faults, since an edit can rename a file or move a line.
sim::Script with_other_sites(const sim::Script& script, std::uint64_t seed);
// Cuts the faults that last longer than the bounds allow.
sim::Script within_bounds(const sim::Script& script, const scenarios::StormBounds& bounds);

// Spreads Repro::faults, which have no times, over the storm.
sim::Script script_of_faults(const std::vector<std::string>& faults,
                             const scenarios::StormBounds& bounds);

}  // namespace keelson::programs
