// Finds out which of the faults of AWS in a run one of its failures needs.
#pragma once

#include <string>

#include "scenarios/base/search.h"
#include "scenarios/programs/command/diagnosis.h"

namespace keelson::programs {

// Returns a run that has the same failure with as few of those faults as a few dozen runs can find.
ExperimentResult with_needed_requests(const ExperimentResult& failed,
                                      const std::string& fingerprint, const RunExperiment& run);

// Returns "test_checkout fails when PutItem succeeds but answers 500.", or an empty text if no
// fault has struck a request. REQUIRES: the run has that failure.
std::string say_needed_requests(const RunRecord& record, const std::string& fingerprint);

// Returns a name such as "aws_late".
std::string fault_of(const scenarios::RequestRecord::Draw& draw);

// Returns the name of the one kind of fault that has struck, such as "aws_late", or an empty text.
std::string only_fault_in(const RunRecord& record);

// One mistake, such as a read without ConsistentRead, fails many tests. If `needed` has a single
// fault, a few runs give it to all such requests, and so explain all tests that then fail.
scenarios::Search::Diagnoses failures_by_same_fault(const RunRecord& needed,
                                                    const RunExperiment& run);

}  // namespace keelson::programs
