// Says what the clients of a simulated test got, and what a test or a chosen storm asked for in
// vain. It reads the counts of scenarios/stage/test_events.h.
#pragma once

#include <string>
#include <vector>

#include "scenarios/stage/evidence.h"

namespace keelson::simulate {

// Returns "12 calls (9 done, 3 refused [3 NoSuchBucket]) and 5 faults".
std::string say_test_evidence(const scenarios::Evidence::Counts& counts);

// Returns a sentence for each wish that no run has met.
std::vector<std::string> unmet_wishes(const scenarios::Evidence::Counts& counts,
                                      std::uint64_t seeds);

// Returns those that are not sure enough for that, because of few seeds or a likely intent.
std::vector<std::string> doubtful_wishes(const scenarios::Evidence::Counts& counts,
                                         std::uint64_t seeds);

// Returns an indented line with the parts that the runs had, or an empty text.
std::string parts_as_text(const scenarios::Evidence::Counts& counts);

}  // namespace keelson::simulate
