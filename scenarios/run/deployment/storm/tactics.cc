// Tested by tests/scenarios/programs/test_tactics.py.
#include "scenarios/run/deployment/storm/tactics.h"

#include <algorithm>
#include <string>

namespace keelson::programs {

Tactics draw_tactics(sim::Choices& choices, const System& system) {
  const auto stream = [&](const char* name) -> sim::ChoiceStream& {
    return choices.stream(std::string("plan/tactics/") + name);
  };
  Tactics tactics;
  if (system.faults.empty()) return tactics;
  if (system.script.empty()) {
    tactics.prefers_roles = stream("roles").chance(750'000);
    constexpr std::uint32_t kFollowUps[] = {0, 500'000, 0, 900'000};
    tactics.follow_ups_per_million = sim::pick(stream("follow"), kFollowUps);
  }
  tactics.reorders_connections = stream("order").chance(750'000);
  tactics.aims_at_calls = !system.occasional_faults.empty() && stream("calls").chance(333'333);
  if (!tactics.aims_at_calls && system.shortest_fault == Duration::zero() &&
      system.has_fault("pause") && std::ranges::count(system.occasional_faults, kAimedPark) > 0) {
    tactics.parks_briefly = stream("parks").chance(250'000);
  }
  if (system.has_fault(kPreemption) && !system.has_named_fault(kPreemption)) {
    tactics.skips_preemption = stream("no_preemption").chance(750'000);
  }
  if (system.has_named_fault(kPreemption) || tactics.skips_preemption) {
    tactics.slows_places = stream("places").chance(tactics.skips_preemption ? 166'666 : 500'000);
    tactics.skips_preemption |= tactics.slows_places;
  }
  // Long sleeps slow a program down, which the file must allow.
  if (system.has_fault("slow_machine") && stream("sleep").chance(875'000)) {
    tactics.shortest_sleep = std::chrono::milliseconds(1);
  }
  // Linux itself adds 50 us of timer slack, and the time to wake up.
  if (stream("slack").chance(875'000)) tactics.shortest_calm_sleep = std::chrono::microseconds(100);
  tactics.shortest_sleep = std::max(tactics.shortest_sleep, tactics.shortest_calm_sleep);
  return tactics;
}

}  // namespace keelson::programs
