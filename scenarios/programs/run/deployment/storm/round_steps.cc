// Tested by tests/scenarios/programs/test_failovers.py and test_quorums.py.
#include "scenarios/programs/run/deployment/storm/round_steps.h"

#include <utility>

namespace keelson::programs {

void RoundSteps::start(FailoverWatch& watch, Duration interval) {
  // No fiber may call the nemesis.
  watch.set_on_write([this] { world_.at(world_.now(), [this] { try_next(); }); });
  poll(interval);
}

void RoundSteps::await(std::function<bool()> condition, Duration limit, Step next) {
  const sim::TrueTime latest = world_.now() + limit;
  is_due_ = [this, latest, condition = std::move(condition)] {
    return world_.now() >= latest || condition();
  };
  next_ = std::move(next);
  world_.at(latest, [this] { try_next(); });
}

void RoundSteps::after(Duration span, Step next) {
  await([] { return false; }, span, std::move(next));
}

void RoundSteps::watch_closely(Duration interval) {
  world_.at(world_.now() + interval, [this, interval, before = taken_] {
    try_next();
    if (taken_ == before && !nemesis_.is_over()) watch_closely(interval);
  });
}

void RoundSteps::poll(Duration interval) {
  if (nemesis_.is_over()) return;
  try_next();
  world_.at(world_.now() + interval, [this, interval] { poll(interval); });
}

void RoundSteps::try_next() {
  if (nemesis_.is_over() || !next_ || !is_due_()) return;
  ++taken_;
  std::exchange(next_, nullptr)();
}

}  // namespace keelson::programs
