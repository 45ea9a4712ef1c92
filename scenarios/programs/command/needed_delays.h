// Learns which delays of threads a failure needs, and whether it is a race or a timing assumption.
#pragma once

#include <functional>
#include <optional>
#include <set>
#include <string>

#include "scenarios/programs/command/diagnosis.h"

namespace keelson::programs {

// The text is empty if the failure needs no delay, or if the search would take too long.
scenarios::Diagnosis diagnose_threads(const ExperimentResult& failed,
                                      const std::string& fingerprint, const RunExperiment& run);

// True if the other run has the failure too, with one of its causes.
bool fails_alike(const RunRecord& failed, const RunRecord& other, const std::string& fingerprint);

// Returns the fingerprints of the run's failures that go away when its delays are cut short. Only
// those can be timing assumptions. It takes at most two runs.
std::set<std::string> failures_by_long_delays(const ExperimentResult& failed,
                                              const RunExperiment& run);

// True unless the failure is one of those. REQUIRES: the run has that failure.
bool fails_with_short_delays(const ExperimentResult& failed, const std::string& fingerprint,
                             const RunExperiment& run);

// Returns about the shortest delay that fails, or nothing if that is not a long one.
// REQUIRES: `failing` fails.
std::optional<Duration> shortest_long_delay(Duration failing,
                                            const std::function<bool(Duration)>& fails);

}  // namespace keelson::programs
