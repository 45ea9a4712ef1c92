// Rounds durations for pages and timelines. Traces keep them exact.
#pragma once

#include <chrono>
#include <string>

#include "sim/trace_events.h"

namespace keelson::show {

// Returns "12.5 ms".
std::string round_duration(std::chrono::nanoseconds span);

// Returns "slower by 110 ms".
std::string with_round_duration(const sim::TimedEffect& effect);

}  // namespace keelson::show
