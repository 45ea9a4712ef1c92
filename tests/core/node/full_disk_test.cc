// Every disk of a cluster is nearly full at once: nobody could take the lead from anybody.
#include <gtest/gtest.h>

#include "sim/disk/sim_disk.h"
#include "tests/core/node/world_of_nodes.h"

namespace keelson {
namespace {

using namespace std::chrono_literals;

class FullDiskTest : public testing::Test {
 protected:
  Deadline soon(std::size_t number) {
    return Deadline::in(nodes_.cluster().machine(number).clock(), 1s);
  }
  Result<kv::BatchOutcome> change(const Bytes& key, std::optional<Bytes> value) {
    const std::size_t leader = nodes_.elect();
    return nodes_.on(leader, [&](Node& node) {
      kv::Batch batch;
      batch.mutations = {{.key = key, .value = value}};
      return node.coordinator().execute(std::move(batch), soon(leader));
    });
  }
  bool has(const Bytes& key) {
    const std::size_t leader = nodes_.elect();
    const auto found =
        nodes_.on(leader, [&](Node& node) { return node.coordinator().get({key}, soon(leader)); });
    EXPECT_TRUE(found.has_value());
    return found && (*found)[0].has_value();
  }

  // The leader's disk is the last, so that it knows of nobody who could take over.
  void leave_free(std::uint64_t bytes) {
    const std::size_t leader = nodes_.elect();
    for (std::size_t number = 1; number <= 3; ++number) {
      if (number != leader) nodes_.cluster().machine(number).disk().leave_free(bytes);
    }
    nodes_.run_for(2s);
    nodes_.cluster().machine(leader).disk().leave_free(bytes);
    nodes_.run_for(2s);
  }

  static NodeConfig config() {
    NodeConfig config = scenarios::scenario_config(3, 1);
    config.disk_reserve_bytes = kReserve;
    config.wal_segment_bytes = kReserve / 4;
    config.wal_bytes_max = 2 * kReserve;
    return config;
  }

  static constexpr std::uint64_t kReserve = 1 << 20;
  WorldOfNodes nodes_{config()};
};

TEST_F(FullDiskTest, AnIdleLeaderNoticesWithinASecondThatItsEmptyDiskWasFilled) {
  nodes_.elect();
  nodes_.run_for(3s);
  const std::size_t leader = nodes_.elect();
  nodes_.cluster().machine(leader).disk().leave_free(kReserve / 2);
  nodes_.run_for(1100ms);
  EXPECT_NE(nodes_.leader(), leader);
  EXPECT_NE(nodes_.leader(), 0u);
}

TEST_F(FullDiskTest, ReadsAndDeletesGoOnUnderTheSameLeader) {
  ASSERT_TRUE(change("a", "1"));
  const std::size_t leader = nodes_.elect();
  leave_free(kReserve * 3 / 4);
  EXPECT_EQ(nodes_.leader(), leader);
  EXPECT_TRUE(has("a"));
  const auto refused = change("b", "2");
  ASSERT_FALSE(refused);
  EXPECT_NE(refused.error().message.find("the disk is full"), std::string::npos);
  EXPECT_TRUE(change("a", std::nullopt));
  EXPECT_FALSE(has("a"));
  for (sim::Machine* const machine : nodes_.cluster().machines()) {
    machine->disk().set_capacity({});
  }
  nodes_.run_for(2s);
  EXPECT_TRUE(change("b", "2"));
}

TEST_F(FullDiskTest, WhatWasDeletedIsRoomForOthers) {
  const Bytes large(kReserve / 8, 'x');
  for (const char* const key : {"a", "b", "c", "d", "e"}) ASSERT_TRUE(change(key, large));
  leave_free(kReserve * 3 / 4);
  ASSERT_FALSE(change("f", large));
  for (const char* const key : {"a", "b", "c", "d", "e"}) ASSERT_TRUE(change(key, std::nullopt));
  nodes_.run_for(5s);
  EXPECT_TRUE(change("f", large));
}

TEST_F(FullDiskTest, WhatFreesSpaceIsWrittenWhenNothingIsFree) {
  const Bytes large(kReserve / 8, 'x');
  for (const char* const key : {"a", "b", "c", "d", "e"}) ASSERT_TRUE(change(key, large));
  leave_free(0);
  ASSERT_FALSE(change("f", "1"));
  for (const char* const key : {"a", "b", "c", "d", "e"}) ASSERT_TRUE(change(key, std::nullopt));
  for (sim::Machine* const machine : nodes_.cluster().machines()) {
    machine->disk().leave_free(kReserve);  // Other data on the disk is removed.
  }
  nodes_.run_for(5s);
  EXPECT_TRUE(change("f", "1"));
}

// It refuses what frees no space, so that its log and its compaction go on; what it has missed was
// deleted by the time that it is sent a snapshot.
TEST_F(FullDiskTest, AFollowerThatIsFullCatchesUpWhenAllIsDeleted) {
  const Bytes large(kReserve / 8, 'x');
  ASSERT_TRUE(change("a", large));
  const std::size_t full = nodes_.elect() % 3 + 1;
  const auto applied = [&](std::size_t number) {
    return nodes_.cluster().node(number)->raft().last_applied(GroupId(0));
  };
  nodes_.cluster().machine(full).disk().leave_free(0);
  nodes_.run_for(1s);
  for (int i = 0; i < 30; ++i) ASSERT_TRUE(change("b" + std::to_string(i), large));
  const auto behind = applied(full);
  for (int i = 0; i < 30; ++i) ASSERT_TRUE(change("b" + std::to_string(i), std::nullopt));
  ASSERT_TRUE(change("a", std::nullopt));
  const auto all = applied(nodes_.elect());
  ASSERT_LT(behind, all);
  nodes_.run_for(60s);
  EXPECT_GE(applied(full), all);
}

}  // namespace
}  // namespace keelson
