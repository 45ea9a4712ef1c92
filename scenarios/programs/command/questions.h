// Answers the questions about one seed that take only a few runs. See Search::examine().
#pragma once

#include "scenarios/programs/command/diagnosis.h"

namespace keelson::programs {

// `found` has the findings of the `failed` run, and gets their answers and new decisions.
void answer_questions(const ExperimentResult& failed, bool wants_needs,
                      const scenarios::Policy& policy, std::vector<scenarios::Finding>& found,
                      const RunExperiment& run);

}  // namespace keelson::programs
