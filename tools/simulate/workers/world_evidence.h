// Notices a scenario in C++ that has set something up in vain: a machine that never ran, or a plan
// that never struck. The evidence is among a run's counts, so it adds up over seeds and shards.
#pragma once

#include <string>
#include <vector>

#include "scenarios/stage/evidence.h"
#include "sim/world.h"

namespace keelson::simulate {

inline constexpr const char* kStartedPlans = "plans that started";
// Only simulated tests have these two.
inline constexpr const char* kBegunFaults = "faults that began";
inline constexpr const char* kFinishedRuns = "runs that were not skipped";

// Call it at the end of a run.
void count_world_evidence(sim::World& world, scenarios::Evidence::Counts& counts);

// Returns a sentence for each thing that was in vain in all runs.
std::vector<std::string> missing_world_evidence(const scenarios::Evidence::Counts& counts,
                                                std::uint64_t seeds);

}  // namespace keelson::simulate
