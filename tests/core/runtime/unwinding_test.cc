#include "core/runtime/unwinding.h"

#include <gtest/gtest.h>

#include <functional>
#include <map>
#include <stdexcept>

#include "core/runtime/task_group.h"
#include "tests/core/runtime/manual_clock.h"

namespace keelson {
namespace {

struct AtExit {
  ~AtExit() { action(); }
  std::function<void()> action;
};

class UnwindingTest : public testing::Test {
 protected:
  void wait() { (void)never_.wait(Deadline::in(clock_, std::chrono::hours(1))); }

  void wait_without_exceptions() noexcept { wait(); }

  void swallow_for_ever() {
    while (true) {
      try {
        wait();
      } catch (...) {
        steps_ += "caught ";
      }
    }
  }

  void let_die(Task body) {
    TaskGroup group(scheduler_);
    group.spawn("victim", std::move(body));
    scheduler_.run_ready();
    scheduler_.kill_all();
    EXPECT_EQ(group.size(), 0U);
    EXPECT_FALSE(never_.has_waiters());
    EXPECT_FALSE(scheduler_.next_timer().has_value());
    EXPECT_TRUE(ExceptionState::of_thread().is_empty());
  }

  void cancel(Task body) {
    scheduler_.spawn("owner", [&] {
      TaskGroup group(scheduler_);
      group.spawn("victim", std::move(body));
      scheduler_.yield();
      group.stop();
      steps_ += "stopped";
    });
    scheduler_.run_ready();
  }

  std::string steps_;
  ManualClock clock_;
  StackPool stacks_;
  Scheduler scheduler_{clock_, stacks_};
  WaitQueue never_{scheduler_};
};

TEST_F(UnwindingTest, EachFiberRethrowsItsOwnException) {
  for (const char* const name : {"a", "b", "c"}) {
    scheduler_.spawn(name, [this, name] {
      EXPECT_EQ(std::current_exception(), nullptr);
      try {
        try {
          throw std::runtime_error(name);
        } catch (...) {
          scheduler_.yield();
          throw;
        }
      } catch (const std::exception& error) {
        steps_ += error.what();
      }
    });
  }
  try {
    throw 7;
  } catch (int) {
    scheduler_.run_ready();
    EXPECT_THROW(throw, int);
  }
  EXPECT_EQ(steps_, "abc");
}

TEST_F(UnwindingTest, EachFiberCountsItsOwnUncaughtExceptions) {
  const auto count = [&] { steps_ += std::to_string(std::uncaught_exceptions()); };
  scheduler_.spawn("throws", [&] {
    try {
      const AtExit guard{[&] {
        scheduler_.yield();
        count();
      }};
      throw 7;
    } catch (int) {
      count();
    }
  });
  scheduler_.spawn("looks", count);
  scheduler_.run_ready();
  EXPECT_EQ(steps_, "010");
}

TEST_F(UnwindingTest, ADeadFiberTakesNoFurtherStep) {
  const auto flush = [&] {
    wait();
    steps_ += "flushed ";
  };
  const std::map<std::string, std::function<void()>> shapes = {
      {"catch all", [&] { swallow_for_ever(); }},
      {"noexcept", [&] { wait_without_exceptions(); }},
      {"noexcept with a handler",
       [&]() noexcept {
         try {
           const std::string text(100, 'x');
           wait();
         } catch (const std::exception&) {
           steps_ += "caught ";
         }
       }},
      {"in a destructor", [&] { const AtExit guard{flush}; }},
      {"before a destructor",
       [&] {
         const AtExit guard{flush};
         wait();
       }},
      {"in the destructor of another exception",
       [&] {
         try {
           const AtExit guard{flush};
           throw 7;
         } catch (int) {
           steps_ += "caught ";
         }
       }},
      {"in a handler",
       [&] {
         try {
           throw 7;
         } catch (...) {
           swallow_for_ever();
         }
       }},
      {"a destructor that swallows",
       [&] {
         const AtExit guard{[&] { swallow_for_ever(); }};
         wait();
       }},
      {"with children",
       [&] {
         TaskGroup children(scheduler_);
         children.spawn("child", [&] { swallow_for_ever(); });
         swallow_for_ever();
       }},
  };
  for (const auto& shape : shapes) {
    SCOPED_TRACE(shape.first);
    let_die([&] {
      shape.second();
      steps_ += "returned";
    });
    EXPECT_EQ(std::exchange(steps_, ""), "");
  }
}

TEST_F(UnwindingTest, AStackWithoutObstaclesIsUnwoundCompletely) {
  const std::uint64_t before = Unwinding::abandoned_stacks();
  const auto captured = std::make_shared<int>();
  let_die([&, captured] {
    const AtExit guard{[&] { steps_ += std::to_string(std::uncaught_exceptions()); }};
    try {
      wait();
    } catch (const std::exception&) {
      steps_ += "caught ";
    }
  });
  let_die([&, captured] {
    const AtExit guard{[&] { steps_ += std::to_string(std::uncaught_exceptions()); }};
    try {
      wait();
    } catch (const FiberKilled&) {
      throw;
    } catch (...) {
      steps_ += "caught ";
    }
  });
  EXPECT_EQ(steps_, "11");
  EXPECT_EQ(captured.use_count(), 1);
  EXPECT_EQ(Unwinding::abandoned_stacks(), before);
}

TEST_F(UnwindingTest, TheOwnerWaitsForTheDestructorsOfACancelledFiber) {
  const auto flush = [&] {
    scheduler_.yield();
    scheduler_.yield();
    steps_ += "flushed ";
  };
  cancel([&, captured = std::unique_ptr<AtExit>(new AtExit{flush})] {
    const AtExit guard{flush};
    wait();
  });
  EXPECT_EQ(steps_, "flushed flushed stopped");
  EXPECT_EQ(scheduler_.fiber_count(), 0U);
}

TEST_F(UnwindingTest, TheProcessMayDieWhileTheOwnerWaits) {
  cancel([&] {
    const AtExit guard{[&] { wait(); }};
    wait();
  });
  scheduler_.kill_all();
  EXPECT_EQ(steps_, "");
  EXPECT_FALSE(never_.has_waiters());
}

TEST_F(UnwindingTest, ASwallowedCancellationComesBackAtTheNextWait) {
  cancel([&] {
    try {
      wait();
    } catch (...) {
      steps_ += "caught ";
    }
    wait();
    steps_ += "returned ";
  });
  EXPECT_EQ(steps_, "caught stopped");
}

TEST_F(UnwindingTest, AnImpossibleCancellationNamesItsCause) {
  EXPECT_DEATH(cancel([&] { swallow_for_ever(); }), "'victim' cannot be cancelled: .*catch");
  EXPECT_DEATH(cancel([&] { wait_without_exceptions(); }),
               "'victim' cannot be cancelled: .*noexcept");
}

}  // namespace
}  // namespace keelson
