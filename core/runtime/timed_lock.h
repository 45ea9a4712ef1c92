// TimedLock: lets one fiber at a time use something. Unlike FairLock it keeps no order, and a fiber
// can give up at its deadline.
#pragma once

#include <memory>

#include "core/runtime/sync.h"

namespace keelson {

class TimedLock {
 private:
  struct Release {
    void operator()(TimedLock* lock) const {
      lock->is_held_ = false;
      lock->released_.notify_all();
    }
  };

 public:
  // A hold ends with its scope, also if the fiber is killed.
  using Hold = std::unique_ptr<TimedLock, Release>;

  explicit TimedLock(Scheduler& scheduler) : released_(scheduler) {}

  // Suspends only while another fiber has the lock. Returns null if the deadline came first.
  [[nodiscard]] Hold take(Deadline deadline, SourceLine site = SourceLine::here()) {
    while (is_held_) {
      if (!released_.wait(deadline, site)) return nullptr;
    }
    is_held_ = true;
    return Hold(this);
  }

 private:
  bool is_held_ = false;
  WaitQueue released_;
};

}  // namespace keelson
