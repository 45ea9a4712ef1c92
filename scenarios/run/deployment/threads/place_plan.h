// PlacePlan: how one seed slows places down. Each way finds some races and hides others, so seeds
// take turns with them. A plan only sets probabilities, so changing one breaks no .repro file.
#pragma once

#include <cstdint>

#include "sim/choices.h"

namespace keelson::programs {

// Level 1 waits for 12 to 33 us, and each further level four times as long.
inline constexpr std::uint64_t kSlowLevels = 7;

struct PlacePlan {
  std::uint32_t share = 0;  // So many of a million places are slow.
  std::uint64_t fastest_level = 1;
  std::uint64_t slowest_level = 1;
  std::uint32_t stops = 1'000'000;  // So many of a million visits to them wait.
  bool is_exclusive = false;        // While threads stand at one place, all others are fast.

  std::uint64_t budget = 0;  // About so many places that run get a breakpoint.
  bool has_libraries = false;
  // If the thread that starts the others is held up, they may not overlap any more.
  bool spares_starters = false;
  enum class Threads : std::uint8_t { all, not_first, half } threads = Threads::all;
  std::uint64_t salt = 0;           // It picks that half.
  bool follows_one_thread = false;  // It is the one that makes the late start.
};

// Consecutive turns get different ways.
PlacePlan draw_place_plan(sim::Choices& choices, std::uint64_t turn);
// Adapts the plan to a run whose delays begin at a chosen visit (fresh_starts.h).
PlacePlan for_late_start(const PlacePlan& plan);

}  // namespace keelson::programs
