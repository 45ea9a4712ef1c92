// bench/races measures these plans.
#include "scenarios/run/deployment/threads/place_plan.h"

#include <algorithm>
#include <iterator>

#include "sim/stream_table.h"

namespace keelson::programs {

constexpr std::uint64_t kMaxSlowPlaces = 200;

PlacePlan draw_place_plan(sim::Choices& choices, std::uint64_t turn) {
  constexpr PlacePlan kWays[] = {
      {200'000, 2, 6},
      {1'000'000, 3, 3},  // Threads go in step, which finds lost updates and circles of locks.
      {300'000, 5, 6, 1'000'000, true},  // A crowd gathers at one place, and another thread passes.
      {300'000, 1, 5},
      {1'000'000, 1, 4, 300'000},  // Single visits wait, as a race in a loop needs.
      {500'000, 4, 4},
      {150'000, 5, 6, 1'000'000, true},
      {120'000, 1, kSlowLevels, 600'000},  // Timeouts expire.
      {1'000'000, 1, 5},
      {250'000, 4, 5},
      {500'000, 1, 6, 500'000}};
  using Threads = PlacePlan::Threads;
  constexpr Threads kThreads[] = {Threads::all,       Threads::all,       Threads::all,
                                  Threads::all,       Threads::all,       Threads::not_first,
                                  Threads::not_first, Threads::not_first, Threads::not_first,
                                  Threads::half};
  constexpr std::uint64_t kPlaces[] = {256, 512, 1024};
  sim::ChoiceStream& stream = choices.stream(stream_name(sim::StreamKind::place_plan));
  PlacePlan plan = kWays[turn % std::size(kWays)];
  plan.budget = std::min(sim::pick(stream, kPlaces), kMaxSlowPlaces * 1'000'000 / plan.share);
  plan.has_libraries = stream.chance(200'000);
  plan.threads = sim::pick(stream, kThreads);
  plan.salt = stream.choose(1 << 20);
  plan.spares_starters = stream.chance(800'000);
  return plan;
}

// The other threads may have many rounds to go before they come to the race. So half of the plans
// leave them alone, and delay one of the next few steps of this thread.
PlacePlan for_late_start(const PlacePlan& plan) {
  if (plan.salt % 2 == 0) return plan;
  return {.share = 1'000'000,
          .fastest_level = 4,
          .slowest_level = 5,
          .stops = 250'000,
          .budget = kMaxSlowPlaces / 2,
          .follows_one_thread = true};
}

}  // namespace keelson::programs
