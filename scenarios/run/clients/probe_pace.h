// How often leaders must be probed to tell an overlap from two changes of leader.
#pragma once

#include <algorithm>
#include <chrono>
#include <functional>

#include "core/runtime/env.h"

namespace keelson::programs {

// Leadership does not go to another machine and back within this time.
constexpr Duration kShortestReigns = std::chrono::seconds(1);
constexpr Duration kContestedPause = kShortestReigns / 10;
// Slower replies may not show an overlap, because that takes three of them in a row.
constexpr Duration kSlowestProbe = kShortestReigns / 4;

// Sleeps for `every`, but ends early while two machines claim to lead.
inline void pause_between_probes(Env& env, Duration every,
                                 const std::function<bool()>& is_contested) {
  do {
    env.scheduler.sleep_for(std::min(every, kContestedPause));
    every -= kContestedPause;
  } while (every > Duration::zero() && !is_contested());
}

}  // namespace keelson::programs
