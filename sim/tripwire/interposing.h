// The files that stand in front of the C library's functions share these.
#pragma once

#include <time.h>

#include <cstdint>
#include <optional>

#include "sim/tripwire/stand_in.h"

namespace keelson::sim {

// Returns the function of this name that ours hides. The process ends if there is none.
void* hidden_function(const char* name);

// Returns nothing for a clock of processor time, which no simulation has.
std::optional<StandIn::ClockKind> simulated_clock(clockid_t clock);

// Returns the time `span` after `base_ns`. One that lies centuries ahead is no limit.
StandIn::Limit limit_at(StandIn::ClockKind clock, const timespec& span, std::int64_t base_ns = 0);
StandIn::Limit limit_in(StandIn& stand_in, const timespec& span);

}  // namespace keelson::sim
