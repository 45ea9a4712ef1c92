#include "scenarios/node/oracles/log_clock.h"

#include <gtest/gtest.h>

#include "core/kv/command.h"

namespace keelson::scenarios {
namespace {

raft::Entry entry_of(std::uint64_t index, std::int64_t ms, const kv::Command& command) {
  raft::Entry made{
      .term = raft::Term(1), .index = raft::LogIndex(index), .data = kv::encode_command(command)};
  kv::set_stamp(made.data, {kv::timestamp_of(ms), {}});
  return made;
}

raft::Entry entry(std::uint64_t index, std::int64_t ms, const Bytes& text = "else") {
  return entry_of(index, ms, kv::Batch{.conditions = {}, .mutations = {{"key", text}}});
}

TEST(LogClockTest, AQueueHasTheTimeOfTheGroupInWhoseLogItsMarkIs) {
  LogClock clock;
  clock.look_for("orders", "the mark");
  clock.on_applied(GroupId(1), entry(1, 100));
  EXPECT_FALSE(clock.has_found("orders"));
  clock.on_applied(GroupId(2), entry(1, 200, "with the mark in it"));
  ASSERT_TRUE(clock.has_found("orders"));
  EXPECT_EQ(clock.now_ms("orders"), 200);
  clock.on_applied(GroupId(1), entry(2, 900));
  clock.on_applied(GroupId(2), entry(2, 300));
  EXPECT_EQ(clock.now_ms("orders"), 300);
}

TEST(LogClockTest, AnEntryThatIsAppliedLateElsewhereTakesNoTimeBack) {
  LogClock clock;
  clock.look_for("orders", "the mark");
  clock.on_applied(GroupId(0), entry(1, 100, "the mark"));
  clock.on_applied(GroupId(0), entry(2, 200));
  clock.on_applied(GroupId(0), entry(1, 100, "the mark"));
  EXPECT_EQ(clock.now_ms("orders"), 200);
}

TEST(LogClockTest, AReadMayGoByTheCeiling) {
  LogClock clock;
  clock.look_for("orders", "the mark");
  clock.on_applied(GroupId(1), entry(1, 100, "the mark"));
  const Bytes raise = kv::encode_command(kv::RaiseCeiling{kv::timestamp_of(900)});
  clock.on_applied(GroupId(0), {.term = raft::Term(1), .index = raft::LogIndex(1), .data = raise});
  EXPECT_EQ(clock.now_ms("orders"), 100);
  EXPECT_EQ(clock.latest_read_ms("orders"), 900);
}

TEST(LogClockTest, TheTimeFollowsAQueueWhoseShardMoves) {
  struct Step {
    std::uint32_t group;
    std::int64_t ms;
    kv::Command command;
    std::int64_t earliest_ms, now_ms;
  };
  const kv::Forget other{"other"};
  const Step steps[] = {{1, 110, kv::FenceRange{1, {"x", "z"}}, 110, 110},  // Another shard moves.
                        {2, 120, kv::OwnRange{1}, 110, 110},
                        {1, 200, kv::FenceRange{2, {"a", "m"}}, 200, 200},
                        {1, 900, other, 200, 900},
                        {2, 210, kv::OwnRange{2}, 210, 900},
                        {2, 1000, other, 1000, 1000},
                        {1, 5000, kv::FenceRange{2, {"a", "m"}}, 1000, 1000},  // It is repeated.
                        {2, 1100, kv::FenceRange{3, {"a", "m"}}, 1100, 1100},
                        {1, 5100, kv::OwnRange{3}, 5100, 5100},
                        {2, 9000, kv::OwnRange{2}, 5100, 5100}};
  LogClock clock;
  clock.look_for("orders", "the mark");
  std::uint64_t index = 1;
  clock.on_applied(GroupId(1), entry(index, 100, "the mark"));
  for (const Step& step : steps) {
    clock.on_applied(GroupId(step.group), entry_of(++index, step.ms, step.command));
    EXPECT_EQ(clock.earliest_ms("orders"), step.earliest_ms) << step.ms;
    EXPECT_EQ(clock.now_ms("orders"), step.now_ms) << step.ms;
  }
}

TEST(LogClockTest, AQueueThatAMoveHasCutHasTheTimesOfAllGroups) {
  LogClock clock;
  clock.look_for("orders", "the mark");
  clock.on_applied(GroupId(1), entry(1, 100, "the mark"));
  clock.on_applied(GroupId(1), entry_of(2, 200, kv::FenceRange{1, {"keys", "z"}}));
  clock.on_applied(GroupId(2), entry_of(1, 900, kv::OwnRange{1}));
  EXPECT_EQ(clock.earliest_ms("orders"), 200);
  EXPECT_EQ(clock.now_ms("orders"), 900);
}

}  // namespace
}  // namespace keelson::scenarios
