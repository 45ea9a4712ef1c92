// Transactions of the state's database, and what becomes of garbage.
#include "core/state/state_writer.h"

#include <gtest/gtest.h>

#include "core/runtime/task_group.h"
#include "tests/core/state/state_files.h"

namespace keelson::kv {
namespace {

// The writer alone, with its lock held.
struct OpenWriter {
  explicit OpenWriter(Env& env)
      : state(env), writer(env.scheduler, *state.files, 3), bodies(env, {}), hold(writer.lock) {
    CHECK(writer.open(state.connect(), bodies).has_value());
  }

  StateFiles state;
  StateWriter writer;
  StateBodies bodies;
  FiberLock::Hold hold;
};

GroupRow row_of(std::uint64_t store, std::uint64_t index) {
  GroupRow row;
  row.store = store;
  row.label.index = raft::LogIndex(index);
  return row;
}

TEST(StateWriterTest, ATransactionIsAllOrNothing) {
  OneMachine machine;
  machine.run([](Env& env) {
    OpenWriter open(env);
    StateWriter& writer = open.writer;
    const auto write = [&](const char* key, std::uint64_t index) -> Result<void> {
      TRY(writer.put(1, key, index, "value"));
      TRY(writer.put_group(kGroup, row_of(1, index)));
      return writer.discard(index);
    };
    ASSERT_TRUE(writer.in_transaction([&] { return write("a", 7); }));
    const auto failed = writer.in_transaction([&]() -> Result<void> {
      TRY(write("b", 8));
      TRY(writer.remove(1, "a"));
      TRY(writer.sweep());
      return Error{ErrorCode::invalid_argument, "the work failed"};
    });
    ASSERT_FALSE(failed);
    EXPECT_EQ(failed.error().code, ErrorCode::invalid_argument);
    EXPECT_EQ(open.state.keys(), "a ");
    EXPECT_EQ(writer.committed().at(kGroup).label.index, raft::LogIndex(7));
    EXPECT_TRUE(writer.has_garbage());
  });
}

TEST(StateWriterTest, NoTransactionBeginsInsideOneThatAStopHasKilled) {
  OneMachine machine;
  machine.run([](Env& env) {
    OpenWriter open(env);
    Event has_begun(env.scheduler);
    TaskGroup killed(env.scheduler);
    killed.spawn("writer", [&] {
      (void)open.writer.in_transaction([&]() -> Result<void> {
        has_begun.set();
        env.scheduler.sleep_for(std::chrono::hours(1));
        return {};
      });
    });
    ASSERT_TRUE(has_begun.wait(Deadline::never()));
    killed.stop();
    const auto next = open.writer.in_transaction([] { return Result<void>(); });
    ASSERT_FALSE(next);
    EXPECT_TRUE(next.error().message.ends_with("no longer in use")) << next.error().message;
  });
}

TEST(StateWriterTest, GarbageGoesAFewRowsAtATimeAndIsKnownAfterARestart) {
  OneMachine machine;
  machine.run([](Env& env) {
    OpenWriter open(env);
    StateWriter& writer = open.writer;
    EXPECT_EQ(writer.new_store(), 1u);
    ASSERT_TRUE(writer.in_transaction([&]() -> Result<void> {
      for (const char* const key : {"a", "b", "c"}) TRY(writer.put(1, key, 1, "value"));
      TRY(writer.put(2, "kept", 1, "value"));
      TRY(writer.put_group(kGroup, row_of(2, 1)));
      return writer.discard(1);
    }));
    ASSERT_TRUE(writer.in_transaction([&] { return writer.sweep(2); }));
    EXPECT_EQ(open.state.keys(), "c kept ");
  });
  machine.run([](Env& env) {
    OpenWriter open(env);
    StateWriter& writer = open.writer;
    EXPECT_EQ(writer.new_store(), 3u);
    ASSERT_TRUE(writer.has_garbage());
    ASSERT_TRUE(writer.in_transaction([&] { return writer.sweep(2); }));
    EXPECT_FALSE(writer.has_garbage());
    EXPECT_EQ(open.state.keys(), "kept ");
  });
}

TEST(StateWriterTest, AStoreThatAGroupHasIsNotTakenForGarbage) {
  OneMachine machine;
  machine.run([](Env& env) {
    OpenWriter open(env);
    ASSERT_TRUE(open.writer.in_transaction([&]() -> Result<void> {
      TRY(open.writer.put_group(kGroup, row_of(5, 1)));
      return open.writer.discard(5);
    }));
  });
  machine.run([](Env& env) {
    const StateFiles state(env);
    StateWriter writer(env.scheduler, *state.files, 3);
    StateBodies bodies(env, {});
    const auto opened = writer.open(state.connect(), bodies);
    ASSERT_FALSE(opened);
    EXPECT_EQ(opened.error().code, ErrorCode::corrupt);
    EXPECT_EQ(opened.error().message, "state.db: store 5 is garbage and the content of g1");
  });
}

}  // namespace
}  // namespace keelson::kv
