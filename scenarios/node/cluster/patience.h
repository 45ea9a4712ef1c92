// The time limits of a storm were chosen for its own election timeouts, which are below half a
// second. They have room for up to a second, and grow in proportion to a longer one.
#pragma once

#include <chrono>

#include "core/runtime/clock.h"

namespace keelson::scenarios {

inline Duration stretched(Duration limit, Duration election_timeout) {
  if (election_timeout <= std::chrono::seconds(1)) return limit;
  return limit / 500 * (election_timeout / std::chrono::milliseconds(1));
}

}  // namespace keelson::scenarios
