// Tested by tests/scenarios/script_test.cc.
#include "scenarios/node/cluster/catch_up_wait.h"

#include <algorithm>
#include <string>
#include <utility>

namespace keelson::scenarios {

bool CatchUpLimit::is_over() {
  const sim::TrueTime now = world_.now();
  const std::uint64_t steps = count_in(report_, kSnapshotSteps);
  const bool is_loop = count_in(report_, kSnapshotStarts) - starts_before_ > kStartsMax;
  if (std::exchange(steps_, steps) != steps && !is_loop)
    end_ = std::min(now, began_ + kExtensionMax) + bound_;
  return now >= end_ || report_.failed();
}

bool CatchUpWait::run_until(const std::function<bool()>& condition) {
  constexpr Duration kLookEvery = std::chrono::milliseconds(250);
  while (!is_over()) {
    const sim::TrueTime next_look = std::min(end(), context_.world.now() + kLookEvery);
    if (context_.run_until(condition, next_look)) return true;
  }
  return false;
}

bool CatchUpWait::demand(std::string_view kind, std::string_view what,
                         const std::function<bool()>& condition) {
  if (run_until(condition)) return true;
  context_.fail("liveness", kind, std::string(what) + " within " + say(waited()));
  return false;
}

}  // namespace keelson::scenarios
