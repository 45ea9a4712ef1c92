// Counts how often each test had its turn, and how often it failed then.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "tools/simulate/reports/summary.h"

namespace keelson::simulate {

// Fewer seeds may well miss an accepted failure whose rate is not known.
inline constexpr std::uint64_t kSeedsToMissAnEntry = 300;

// True if some seeds run only some tests.
bool is_divided(const Summary& summary);

// Returns the rate among the seeds that ran the fingerprint's test. It is 0 of 0 if those are not
// known.
sim::Rate rate_of_failure(const Summary& summary, const std::string& fingerprint,
                          std::uint64_t failed);

// True if `now` is several times `then`, and chance explains that in under 1 of 1,000 cases. In a
// divided suite, a rate also depends on which seeds the test got, so it takes more.
bool is_far_more_frequent(sim::Rate now, sim::Rate then, bool is_divided);

// Returns a sentence if an accepted failure has kept tests from running in every seed.
std::optional<std::string> say_no_turn(const Summary& summary);
std::vector<std::string> warnings_about_turns(const Summary& summary);
// Returns a line that says how the seeds were shared, or an empty text.
std::string turns_as_text(const Summary& summary);

}  // namespace keelson::simulate
