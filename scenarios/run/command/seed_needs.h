// Learns roughly what each failure of a seed needs. Unlike a diagnosis, this takes so few runs that
// every failed seed can be judged by itself.
#pragma once

#include <map>
#include <set>
#include <string>

#include "scenarios/run/command/diagnosis.h"

namespace keelson::programs {

// Returns a need of known_cause.h for each fingerprint. It tries the `likely` ones first.
std::map<std::string, std::string> needs_of_seed(const ExperimentResult& failed,
                                                 const std::set<std::string>& likely,
                                                 const RunExperiment& run);

}  // namespace keelson::programs
