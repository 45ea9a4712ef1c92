// Learns which delays of threads a failure needs, and whether it is a race or a timing assumption.
#pragma once

#include <functional>
#include <optional>
#include <string>

#include "scenarios/run/command/diagnosis.h"

namespace keelson::programs {

// The text is empty if the failure needs no delay, or if the search would take too long.
scenarios::Diagnosis diagnose_threads(const ExperimentResult& failed,
                                      const std::string& fingerprint, const RunExperiment& run);

// If so, no timing assumption is the only cause. It takes at most one run.
// REQUIRES: the run has that failure.
bool fails_with_short_delays(const ExperimentResult& failed, const std::string& fingerprint,
                             const RunExperiment& run);

// Returns about the shortest delay that fails, or nothing if that is not a long one.
// REQUIRES: `failing` fails.
std::optional<Duration> shortest_long_delay(Duration failing,
                                            const std::function<bool(Duration)>& fails);

}  // namespace keelson::programs
