#include "core/runtime/memory_pool.h"

#include <gtest/gtest.h>

#include "tests/core/runtime/manual_clock.h"

namespace keelson {
namespace {

class MemoryPoolTest : public testing::Test {
 protected:
  Fiber& ask(MemoryPool::Share& share, std::size_t bytes) {
    Fiber& fiber = scheduler_.spawn(
        "user", [&share, bytes] { EXPECT_TRUE(share.grow_to(bytes, Deadline::never())); });
    scheduler_.run_ready();
    return fiber;
  }
  void TearDown() override { scheduler_.run_ready(); }

  ManualClock clock_;
  StackPool stacks_;
  Scheduler scheduler_{clock_, stacks_};
  MemoryPool pool_{scheduler_, 100};
  MemoryPool::Share a_{pool_}, b_{pool_}, c_{pool_}, d_{pool_};
};

TEST_F(MemoryPoolTest, ASmallRequestDoesNotOvertakeALargeOneThatStillWaits) {
  ASSERT_TRUE(a_.try_grow_to(1000) && b_.try_grow_to(30));
  Fiber& large = ask(c_, 40);
  ask(d_, 10);
  EXPECT_EQ(pool_.bytes_used(), 80U);
  scheduler_.kill(large);
  EXPECT_EQ(pool_.bytes_used(), 90U);
}

TEST_F(MemoryPoolTest, HoldersThatAllNeedMoreGetItOneAtATime) {
  ASSERT_TRUE(a_.try_grow_to(33) && b_.try_grow_to(33) && c_.try_grow_to(33));
  ask(d_, 30);
  for (MemoryPool::Share* const share : {&a_, &b_, &c_}) ask(*share, 50);
  EXPECT_EQ(pool_.bytes_used(), 116U);
  a_.shrink_to(0);
  EXPECT_EQ(pool_.bytes_used(), 100U);
  EXPECT_EQ(pool_.waiting(), 1U);
  b_.shrink_to(0);
  EXPECT_EQ(pool_.bytes_used(), 80U);
}

}  // namespace
}  // namespace keelson
