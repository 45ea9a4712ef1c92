// RoundSteps: takes the next step of a round of faults when the system is ready for it. Steps run
// outside any fiber, and end with the storm.
#pragma once

#include <functional>

#include "scenarios/base/faults/nemesis.h"
#include "scenarios/programs/run/deployment/storm/failover_watch.h"

namespace keelson::programs {

class RoundSteps {
 public:
  using Step = std::function<void()>;

  // The references outlive this object, and the world does not run after it is gone.
  RoundSteps(sim::World& world, const scenarios::Nemesis& nemesis)
      : world_(world), nemesis_(nemesis) {}

  // From now on, the condition is tested after each write, and at this interval.
  void start(FailoverWatch& watch, Duration interval);
  // Takes the step when the condition holds, and after `limit` at the latest.
  void await(std::function<bool()> condition, Duration limit, Step next);
  void after(Duration span, Step next);
  // Tests the present condition at this interval too.
  void watch_closely(Duration interval);

 private:
  void poll(Duration interval);
  void try_next();

  sim::World& world_;
  const scenarios::Nemesis& nemesis_;
  std::function<bool()> is_due_;
  Step next_;
  std::uint64_t taken_ = 0;
};

}  // namespace keelson::programs
