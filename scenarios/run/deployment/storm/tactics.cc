// Tested by tests/scenarios/programs/test_tactics.py.
#include "scenarios/run/deployment/storm/tactics.h"

#include <algorithm>
#include <string>

#include "scenarios/system/storm_fit.h"
#include "sim/stream_table.h"

namespace keelson::programs {

namespace {

// The period should be a little longer than an election, whose length is unknown.
Duration draw_rolling_period(sim::ChoiceStream& stream, const System& system) {
  // A file that names the fault, or says how dense faults are, has planned its own storm.
  if (!system.has_fault("isolate") || system.has_named_fault("isolate") || system.fault_every)
    return {};
  constexpr std::int64_t kPercentOfLongest[] = {0, 8, 12, 16, 20, 25, 35, 50, 70};
  const std::int64_t percent =
      kPercentOfLongest[stream.rarely(250'000, std::size(kPercentOfLongest))];
  if (percent == 0) return {};
  return std::max(system.shortest_fault, system.longest_fault * percent / 100);
}

}  // namespace

Tactics draw_tactics(sim::Choices& choices, const System& system) {
  const auto stream = [&](const char* name) -> sim::ChoiceStream& {
    return choices.stream(stream_name(sim::StreamKind::tactics, name));
  };
  Tactics tactics;
  // Linux itself adds 50 us of timer slack, and the time to wake up.
  constexpr Duration kSlack = std::chrono::microseconds(100);
  if (!system.control.empty()) return {.shortest_sleep = kSlack, .shortest_calm_sleep = kSlack};
  if (system.faults.empty()) return tactics;
  if (system.script.empty() && !system.fit.skips_random_faults) {
    tactics.prefers_roles = stream("roles").chance(750'000);
    constexpr std::uint32_t kFollowUps[] = {0, 500'000, 0, 900'000};
    tactics.follow_ups_per_million = sim::pick(stream("follow"), kFollowUps);
    tactics.rolling_period = draw_rolling_period(stream("rolling"), system);
  }
  tactics.aims_at_quorums = draw_aim_at_quorums(system, choices);
  if (system.has_own_history && (system.fit.forces_failovers || system.fit.has_tour)) {
    tactics.drives_workloads = stream("workloads").chance(1'000'000);
  }
  tactics.reorders_connections = stream("order").chance(750'000);
  if (tactics.reorders_connections && system.script.empty() && system.has_fault("pause") &&
      system.machines.size() >= 3) {
    tactics.pauses_after_broadcasts = stream("broadcast").chance(750'000);
  }
  tactics.aims_at_calls = !system.occasional_faults.empty() && !system.fit.skips_random_faults &&
                          stream("calls").chance(333'333);
  // One late or lost vote spoils a whole round around a quorum.
  const std::uint32_t rarer = tactics.aims_at_quorums ? 4 : 1;
  if (!tactics.aims_at_calls && system.shortest_fault == Duration::zero() &&
      system.has_fault("pause") && std::ranges::count(system.occasional_faults, kAimedPark) > 0) {
    tactics.parks_briefly = stream("parks").chance(250'000 / rarer);
  }
  if (system.has_fault("reset_connections") &&
      std::ranges::count(system.occasional_faults, kAimedReset) > 0) {
    tactics.aims_at_requests = stream("requests").chance(500'000 / rarer);
  }
  if (system.has_fault(kPreemption) && !system.has_named_fault(kPreemption)) {
    tactics.skips_preemption = stream("no_preemption").chance(750'000);
  }
  if (system.has_named_fault(kPreemption) || tactics.skips_preemption) {
    tactics.slows_places = stream("places").chance(tactics.skips_preemption ? 166'666 : 500'000);
    tactics.skips_preemption |= tactics.slows_places;
  }
  // Long sleeps slow a program down, which the file must allow.
  if (system.has_fault("slow_machine") &&
      choices.stream(stream_name(sim::StreamKind::long_sleeps)).chance(875'000)) {
    tactics.shortest_sleep = std::chrono::milliseconds(1);
  }
  if (choices.stream(stream_name(sim::StreamKind::timer_slack)).chance(875'000))
    tactics.shortest_calm_sleep = kSlack;
  tactics.shortest_sleep = std::max(tactics.shortest_sleep, tactics.shortest_calm_sleep);
  return tactics;
}

}  // namespace keelson::programs
