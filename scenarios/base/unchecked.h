// What a run was to check, and could not. Each is a warning of a fixed form, so that it adds up
// over seeds and shards, and the verdict's own sentence can name it.
#pragma once

#include <string_view>

#include "scenarios/base/report.h"

namespace keelson::scenarios {

// One of Baseline::vacuities begins with these words if a command has tested nothing at all.
inline constexpr const char* kNoTestRan = "no test ran";

// A run with this count has not checked its promise about histories.
inline constexpr std::string_view kUndecidedHistories = "histories not decided";

// `what` is a noun, such as "the history of w". `why` is a clause without numbers of the run.
void note_unchecked(Report& report, std::string_view what, std::string_view why);
void note_undecided_history(Report& report, std::string_view client);

// Returns the `what` of such a warning, and an empty text for any other.
std::string_view unchecked_in(std::string_view warning);

}  // namespace keelson::scenarios
