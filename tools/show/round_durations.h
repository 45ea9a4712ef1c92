// Rounds durations for pages and timelines. Traces keep them exact.
#pragma once

#include <chrono>
#include <string>
#include <string_view>

namespace keelson::show {

// Returns "12.5 ms".
std::string round_duration(std::chrono::nanoseconds span);

// Rounds each number that a unit follows, such as "110250000 ns".
std::string with_round_durations(std::string_view text);

}  // namespace keelson::show
