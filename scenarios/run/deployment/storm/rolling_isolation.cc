// Tested by tests/scenarios/programs/test_tactics.py.
#include "scenarios/run/deployment/storm/rolling_isolation.h"

#include <fmt/format.h>

#include <vector>

#include "sim/stream_table.h"

namespace keelson::programs {

void RollingIsolation::start(Duration period) {
  period_ = period;
  if (period > Duration::zero() && roles_.size() >= 3) take_turn(0);
}

void RollingIsolation::take_turn(std::int64_t turn) {
  if (nemesis_.is_over()) return;
  world_.at(world_.now() + period_, [this, turn] { take_turn(turn + 1); });
  // The choice 0 spares all machines. No weight is 0, so that a replay can name any.
  std::vector<std::uint32_t> weights(1 + roles_.size(), 100);
  weights[0] = 20;
  if (const auto leader = roles_.leader()) weights[1 + *leader] = 200;
  if (last_) weights[1 + *last_] = 1;
  const std::uint64_t choice = world_.choices()
                                   .stream(stream_name(sim::StreamKind::rolling_isolation, turn))
                                   .choose_weighted(weights);
  last_.reset();
  if (choice == 0) return;
  last_ = choice - 1;
  nemesis_.strike({.kind = scenarios::FaultKind::isolate,
                   .at = period_ * turn,
                   .duration = period_,
                   .targets = {choice - 1}});
}

}  // namespace keelson::programs
