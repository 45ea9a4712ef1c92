// Notices a scenario in C++ that has set something up in vain: a machine that never ran, or a plan
// that never struck. The evidence is among a run's counts, so it adds up over seeds and shards.
#pragma once

#include <string>
#include <vector>

#include "scenarios/base/evidence.h"
#include "sim/world.h"

namespace keelson::simulate {

inline constexpr const char* kStartedPlans = "plans that started";
// Verdicts give this number of faults. One fault may have thousands of effects.
inline constexpr const char* kBegunFaults = "faults that began";
// Only simulated tests have this.
inline constexpr const char* kFinishedRuns = "runs that were not skipped";
// A failed assertion ends its run before the calls are counted. A failed oracle does not.
inline constexpr const char* kRunsWithCalls = "runs whose calls were counted";

// Call these two at the end of a run.
void count_planned_faults(sim::World& world, scenarios::Evidence::Counts& counts);
void count_world_evidence(sim::World& world, scenarios::Evidence::Counts& counts);

// Returns a sentence for each thing that was in vain in all runs.
std::vector<std::string> missing_world_evidence(const scenarios::Evidence::Counts& counts,
                                                std::uint64_t seeds);

}  // namespace keelson::simulate
