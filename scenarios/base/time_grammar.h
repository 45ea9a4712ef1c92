// The one way to write a time, in flags, keys, scripts and variables:
//
//   time = part { part }
//   part = ( digits [ "." [ digits ] ] | "." digits ) unit
//   unit = "ns" | "us" | "ms" | "s" | "m" | "min" | "h" | "d"
//
// Blanks may stand around numbers and units, as reports print them: "2.5 s", "12d 5h". Compose
// files keep Docker's grammar.
#pragma once

#include <string_view>

#include "core/base/result.h"
#include "sim/true_time.h"

namespace keelson::scenarios {

// Drops what is finer than a nanosecond. Errors: invalid_argument, also above 50,000 days.
Result<sim::Duration> parse_time(std::string_view text);

// The same, but a number without a unit means seconds.
Result<sim::Duration> parse_time_or_seconds(std::string_view text);

bool is_time_unit(std::string_view word);

}  // namespace keelson::scenarios
