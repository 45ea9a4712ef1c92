// Tested by tests/scenarios/programs/test_healing.py.
#include "scenarios/programs/run/deployment/storm/wrong_clocks.h"

#include <algorithm>
#include <chrono>
#include <utility>

namespace keelson::programs {

WrongClocks::WrongClocks(const std::vector<Supervisor*>& nodes,
                         const scenarios::Conditions& conditions) {
  for (const Supervisor* const node : nodes)
    clocks_.push_back({node->machine().clock(), node->machine().world()});
  for (std::size_t node = 0; node < conditions.clocks.size(); ++node) {
    clocks_[node].offset_ms = conditions.clocks[node].wall_offset_ms;
    furthest_ahead_ms_ = std::max(furthest_ahead_ms_, clocks_[node].offset_ms);
  }
}

void WrongClocks::note(const scenarios::FaultAction& action) {
  if (action.kind != scenarios::FaultKind::step_wall_clock) return;
  Disturbed& struck = clocks_[action.targets[0]];
  struck.stepped_at = struck.world.now();
  struck.steps_ms += action.amount / std::chrono::milliseconds(1);
  furthest_ahead_ms_ = std::max(furthest_ahead_ms_, struck.offset_ms + struck.steps_ms);
}

void WrongClocks::undo_steps() {
  for (Disturbed& each : clocks_) {
    if (each.steps_ms == 0) continue;
    each.clock.step_wall(-std::exchange(each.steps_ms, 0));
    each.stepped_at = each.world.now();
  }
}

void WrongClocks::heal() {
  undo_steps();
  for (Disturbed& each : clocks_) {
    if (each.offset_ms != 0) each.stepped_at = each.world.now();
    if (std::exchange(each.offset_ms, 0) != 0) each.clock.set_wall_offset(0);
    if (each.clock.drift_ppm() != 0) each.clock.set_drift_ppm(0);
  }
}

bool WrongClocks::is_any_frozen() const {
  return std::ranges::any_of(clocks_, [](const Disturbed& each) { return each.clock.is_frozen(); });
}

Duration WrongClocks::furthest_ahead() const {
  return std::chrono::ceil<std::chrono::seconds>(std::chrono::milliseconds(furthest_ahead_ms_));
}

}  // namespace keelson::programs
