// Applies the list of known failures to runs that are added up.
#pragma once

#include <set>
#include <string>

#include "tools/simulate/reports/summary.h"

namespace keelson::simulate {

// Withdraws what a diagnosis has shown to be known, or what was listed after the runs were made.
// A diagnosis excuses only the SeedGroup of its seed. Returns the fingerprints of the tests that
// now show another group, which has no diagnosis yet.
std::set<std::string> set_known_aside(Summary& summary);

}  // namespace keelson::simulate
