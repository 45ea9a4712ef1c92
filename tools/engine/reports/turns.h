// Counts how often each test had its turn, and how often it failed then.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "tools/engine/reports/summary.h"

namespace keelson::simulate {

// True if it is a failure of this test, which is one of SuitePart::tests.
bool names_test(const std::string& fingerprint, const std::string& test);

// Fewer seeds may well miss an accepted failure whose rate is not known.
inline constexpr std::uint64_t kSeedsToMissAnEntry = 300;

// True if some seeds run only some tests.
bool is_divided(const Summary& summary);

// Returns the rate among the seeds that ran the fingerprint's test. It is 0 of 0 if those are not
// known.
sim::Rate rate_of_failure(const Summary& summary, const std::string& fingerprint,
                          std::uint64_t failed);

// Returns "3 of 40 seeds, such as seed 7", or "the baseline".
std::string say_rate(const scenarios::Finding& kind, const Summary& summary);

// Returns a sentence if accepted failures or an endless seed have kept the tests from their turns.
std::optional<std::string> say_no_turn(const Summary& summary);
std::vector<std::string> warnings_about_turns(const Summary& summary);
// Returns a line that says how the seeds were shared, or an empty text.
std::string turns_as_text(const Summary& summary);

}  // namespace keelson::simulate
