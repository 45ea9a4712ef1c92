// Applies excuses to runs that are added up.
#pragma once

#include <functional>
#include <set>
#include <string>
#include <vector>

#include "tools/simulate/reports/summary.h"

namespace keelson::simulate {

// One way in which seeds have failed. A test can have several, and each is judged by itself.
struct DistinctFailure {
  std::string fingerprint;
  std::string symptom;  // It is empty unless the failure is that of a test.
  scenarios::SeedGroup group;
};
// It leaves out what cannot be accepted, such as a limit of the simulator.
std::vector<DistinctFailure> distinct_failures(const Summary& summary);

// These two return the fingerprints of the tests that now show another of their groups, which has
// no diagnosis yet.
std::set<std::string> withdraw_failures(
    Summary& summary, const std::function<bool(const DistinctFailure&)>& is_excused);
// Withdraws what a diagnosis has shown to be known, or what was listed after the runs were made.
// It also notes which entries are too frequent.
std::set<std::string> set_known_aside(Summary& summary);

}  // namespace keelson::simulate
