// Making durable what a writer has committed, by itself.
#include "core/state/state_durability.h"

#include <gtest/gtest.h>

#include "tests/core/state/state_files.h"

namespace keelson::kv {
namespace {

constexpr char kMarkPath[] = "DURABLE";

struct OpenDurability {
  explicit OpenDurability(Env& env)
      : state(env),
        writer(env.scheduler, *state.files, 3),
        bodies(env, {}),
        durability(env.scheduler, *state.files, writer) {
    const Deadline never = Deadline::never();
    if (!env.disk.open(kMarkPath, OpenMode::existing, never)) {
      CHECK(MarkFile::make(env.disk, kMarkPath, never).has_value());
      CHECK(env.disk.sync_directory("", never).has_value());
    }
    CHECK(env.disk.create_directory("pages", never).has_value());
    CHECK(PageChecksums::create_files(env.disk, "pages", never).has_value());
    CHECK(state.files->page_checksums().load(env.disk, "pages", {}, never).has_value());
    const FiberLock::Hold writing(writer.lock);
    CHECK(writer.open(state.connect(), bodies).has_value());
    auto mark = MarkFile::open(env.disk, kMarkPath, never);
    CHECK(mark.has_value());
    opened = durability.open(*std::move(mark));
  }

  void commit(std::uint64_t index) {
    const FiberLock::Hold writing(writer.lock);
    GroupRow row;
    row.store = 1;
    row.label.index = raft::LogIndex(index);
    CHECK(writer.in_transaction([&] { return writer.put_group(kGroup, row); }).has_value());
  }
  std::uint64_t index() const { return writer.committed().at(kGroup).label.index.value; }

  StateFiles state;
  StateWriter writer;
  StateBodies bodies;
  StateDurability durability;
  Result<void> opened;
};

DurabilityMark mark_of(Env& env) {
  auto mark = MarkFile::open(env.disk, kMarkPath, Deadline::never());
  CHECK(mark.has_value());
  return (*mark)->mark();
}

TEST(StateDurabilityTest, WhatWasSyncedSurvivesALossOfPower) {
  OneMachine machine;
  machine.lose_all_unsynced();
  machine.begin(
      [](Env& env) {
        OpenDurability open(env);
        open.commit(5);
        {
          const FiberLock::Hold hold(open.durability.lock);
          ASSERT_TRUE(open.durability.sync());
        }
        open.commit(6);
        (void)env.stop_requested.wait(Deadline::never());
      },
      std::chrono::seconds(1));
  machine.lose_power();
  machine.run([](Env& env) {
    EXPECT_EQ(mark_of(env).groups.at(kGroup).label.index, raft::LogIndex(5));
    const OpenDurability open(env);
    ASSERT_TRUE(open.opened);
    EXPECT_EQ(open.index(), 5u);
  });
}

TEST(StateDurabilityTest, ACheckpointMarksWhatItCopiesAndTheMarkForgetsAFileBegunAnew) {
  OneMachine machine;
  machine.run([](Env& env) {
    OpenDurability open(env);
    open.commit(5);
    {
      const FiberLock::Hold hold(open.durability.lock);
      const auto done = open.durability.checkpoint();
      ASSERT_TRUE(done);
      EXPECT_GT(done->frames, 0u);
      EXPECT_EQ(done->copied, done->frames);
      EXPECT_EQ(mark_of(env).wal.frames, done->frames);
    }
    open.commit(6);  // Begins the -wal file anew.
    EXPECT_EQ(mark_of(env).wal.frames, 0u);
    EXPECT_EQ(mark_of(env).groups.at(kGroup).label.index, raft::LogIndex(5));
  });
}

TEST(StateDurabilityTest, AStateThatIsBehindItsMarkIsDamaged) {
  OneMachine machine;
  machine.run([](Env& env) {
    OpenDurability open(env);
    open.commit(5);
    const FiberLock::Hold hold(open.durability.lock);
    ASSERT_TRUE(open.durability.sync());
  });
  machine.run([](Env& env) {
    for (const char* const path : {"state.db", "state.db-wal"}) {
      ASSERT_TRUE(env.disk.remove(path, Deadline::never()));
    }
    const OpenDurability open(env);
    ASSERT_FALSE(open.opened);
    EXPECT_EQ(open.opened.error().code, ErrorCode::corrupt);
    EXPECT_NE(open.opened.error().message.find("DURABLE: g1 was durable at index 5"),
              std::string::npos)
        << open.opened.error().message;
  });
}

}  // namespace
}  // namespace keelson::kv
