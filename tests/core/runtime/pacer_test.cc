#include "core/runtime/pacer.h"

#include <gtest/gtest.h>

#include "core/runtime/fair_lock.h"
#include "tests/core/runtime/manual_clock.h"

namespace keelson {
namespace {

class PacerTest : public testing::Test {
 protected:
  // Returns the steps that the turn has had.
  std::size_t turn() {
    clock_.advance_to(clock_.now() + Duration(1));
    scheduler_.fire_timers();
    scheduler_.run_ready();
    return std::exchange(steps_, 0);
  }
  Fiber& work(char name, int steps, std::size_t bytes = 0) {
    return scheduler_.spawn("worker", [=, this] {
      for (int step = 0; step < steps; ++step) {
        const FairLock::Hold hold(lock_);
        pacer_.yield_if_due();
        pacer_.add_bytes(bytes);
        order_ += name;
      }
    });
  }

  ManualClock clock_;
  StackPool stacks_;
  Scheduler scheduler_{clock_, stacks_};
  FairLock lock_{scheduler_};
  std::size_t steps_ = 0;
  Pacer pacer_{scheduler_, 10, [this] { ++steps_; }};
  std::string order_;
};

TEST_F(PacerTest, ACrowdOfShortJobsIsCutLikeOneLongJob) {
  for (const int fibers : {1, 100}) {
    for (int i = 0; i < fibers; ++i) work('a', 100 / fibers);
    while (scheduler_.fiber_count() > 0) EXPECT_LE(turn(), 20U);
  }
  EXPECT_EQ(order_.size(), 200U);
}

TEST_F(PacerTest, LightWorkNeverPauses) {
  for (int i = 0; i < 30; ++i) {
    work('a', 9);
    EXPECT_EQ(turn(), 9U);
  }
}

TEST_F(PacerTest, ALongJobTakesTurnsWithThoseThatStillWait) {
  work('a', 5, 10 * Pacer::kStepBytes);
  Fiber& leaves = work('b', 1);
  work('c', 1);
  EXPECT_EQ(turn(), 2U);
  scheduler_.kill(leaves);
  while (scheduler_.fiber_count() > 0) turn();
  EXPECT_EQ(order_, "aaacaa");
}

}  // namespace
}  // namespace keelson
