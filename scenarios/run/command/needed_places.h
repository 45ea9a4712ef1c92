// Finds the few slow places that a failure needs, so that the first report can name their lines.
#pragma once

#include <string>

#include "scenarios/run/command/diagnosis.h"

namespace keelson::programs {

// Returns an empty text if the failure needs no place, or if the search would take too long.
std::string say_needed_places(const ExperimentResult& failed, const std::string& fingerprint,
                              const RunExperiment& run);

}  // namespace keelson::programs
