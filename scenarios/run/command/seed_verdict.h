// Judges the failures of one seed, with a few further runs. See Search::judge().
#pragma once

#include "scenarios/run/command/diagnosis.h"

namespace keelson::programs {

// Returns the findings without the excused failures. Each of the others has its SeedGroup.
scenarios::Findings judge_seed(std::uint64_t seed, ExperimentResult failed, bool wants_needs,
                               const scenarios::SearchSetup& setup, scenarios::RunResult& result,
                               const RunExperiment& run);

}  // namespace keelson::programs
