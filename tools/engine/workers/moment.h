// A moment of a run at which somebody wants to look around: the value of --stop-at.
#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "core/base/result.h"
#include "sim/true_time.h"
#include "tools/engine/workers/event_trace.h"

namespace keelson::simulate {

// The first event with this number or a later one that is not before this time.
struct Moment {
  std::uint64_t event = 0;
  sim::TrueTime time;

  bool has_come(std::uint64_t event_number, sim::TrueTime now) const {
    return event_number >= event && now >= time;
  }
};

// `text` is a time since the beginning, the number of an event, or "failure": the last event before
// a promise was broken. The moment is earlier by `back`. Runs `trace` if all events of the run must
// be known for that. Errors: invalid_argument, with what people need to know.
Result<Moment> find_moment(const std::string& text, sim::Duration back,
                           const std::function<EventTrace()>& trace);

}  // namespace keelson::simulate
