// Finds out which of the faults of AWS in a run one of its failures needs.
#pragma once

#include <string>

#include "scenarios/run/command/diagnosis.h"

namespace keelson::programs {

// Returns a run that has the same failure with as few of those faults as a few dozen runs can find.
ExperimentResult with_needed_requests(const ExperimentResult& failed,
                                      const std::string& fingerprint, const RunExperiment& run);

// Returns "test_checkout fails when PutItem succeeds but answers 500.", or an empty text if no
// fault has struck a request. REQUIRES: the run has that failure.
std::string say_needed_requests(const RunRecord& record, const std::string& fingerprint);

}  // namespace keelson::programs
