// The one place that decides whether a failure counts. All of these functions are pure.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "scenarios/base/verdict/finding.h"
#include "scenarios/base/verdict/policy.h"

namespace keelson::scenarios {

// The first rule that fits excuses the finding. Without one it is red, and the result has the
// questions whose answers could change that.
Ruling decide(const Finding& finding, const Policy& policy);

// No rule excuses a limit of the simulator, or the canary.
bool can_be_excused(const Finding& finding);

// Returns in how many of a million cases `now` has so many of the failures, or more, if both have
// the same true rate.
std::uint64_t chance_of_rise(sim::Rate now, sim::Rate then);

// This compares a failure with a change. It is newer only if chance explains that in under 1 of
// 100.
enum class Age : std::uint8_t { older, unknown, newer };
Age age_of(const EarlierResult& result);

// Takes a failure of a baseline. True if it is accepted, and its test is not known to be flaky. A
// flaky one must run, so that its rate can show a change that makes it always fail.
bool may_be_skipped(const Finding& finding, const Policy& policy);

// It compares with a listed rate. True if `now` is several times `then`, and chance explains that
// in under 1 of 1,000 cases. In a divided suite, a rate also depends on which seeds the test got,
// so it takes more.
bool is_far_more_frequent(sim::Rate now, sim::Rate then, bool is_divided);

// REQUIRES: it is not Rule::none.
std::string_view name_of_rule(Rule rule);
// True if the rule lets a real bug pass because it is no news. The others say that it is no bug.
bool accepts_bug(Rule rule);
// Returns the table of the manual.
std::string excuse_reference();

}  // namespace keelson::scenarios
