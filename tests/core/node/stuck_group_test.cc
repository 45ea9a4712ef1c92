// The groups of a node share one log on the disk, and one that makes no progress must not keep it.
#include <gtest/gtest.h>

#include "sim/disk/sim_disk.h"
#include "tests/core/node/world_of_nodes.h"

namespace keelson {
namespace {

using namespace std::chrono_literals;

constexpr GroupId kBusy{0};
constexpr GroupId kStuck{1};
constexpr std::uint64_t kSegment = 64 << 10;

class StuckGroupTest : public testing::Test {
 protected:
  static NodeConfig config() {
    NodeConfig config = scenarios::scenario_config(3, 2);
    config.log_bytes_max = config.wal_segment_bytes = kSegment;
    config.wal_bytes_max = 4 * kSegment;
    return config;
  }
  Node& node(std::size_t number) { return *nodes_.cluster().node(number); }
  sim::Machine& machine(std::size_t number) { return nodes_.cluster().machine(number); }
  Deadline soon(std::size_t number) { return Deadline::in(machine(number).clock(), 3s); }

  Bytes key_in(GroupId group) {
    for (char first = 1;; ++first) {
      if (node(1).coordinator().group_of(Bytes(1, first)) == group) return Bytes(1, first);
    }
  }
  bool put(std::size_t number, const Bytes& key, const Bytes& value) {
    return nodes_.on(number, [&](Node& at) {
      return at.coordinator().execute({.mutations = {{key, value}}}, soon(number)).has_value();
    });
  }
  std::uint64_t log_bytes(std::size_t number) {
    std::uint64_t sum = 0;
    for (const auto& [name, content] : machine(number).disk().visible_content().files) {
      if (name.starts_with("wal/") && name.ends_with(".log")) sum += content.size();
    }
    return sum;
  }

  const raft::Raft& stuck() { return node(leader_).raft().core(kStuck); }

  // The leader is left with an entry that its only partner does not get.
  void get_stuck() {
    nodes_.elect(kBusy);
    nodes_.elect(kStuck);
    nodes_.run_for(1s);
    leader_ = nodes_.leader(kStuck);
    partner_ = leader_ % 3 + 1;
    ASSERT_TRUE(nodes_.on(leader_, [&](Node& at) {
      return at.raft().change_configuration(kStuck, raft::Remove{NodeId(partner_ % 3 + 1)},
                                            stuck().configuration().index, soon(leader_));
    }));
    busy_key_ = key_in(kBusy);
    const Bytes stuck_key = key_in(kStuck);
    machine(partner_).crash();
    ASSERT_FALSE(put(leader_, stuck_key, "not committed"));
  }

  WorldOfNodes nodes_{config()};
  std::size_t leader_ = 0;
  std::size_t partner_ = 0;
  Bytes busy_key_;
};

TEST_F(StuckGroupTest, ItsEntriesKeepNoWritesOfOtherGroupsOnTheDiskAndSurviveALossOfPower) {
  get_stuck();
  const raft::Entry last = stuck().log_entry(stuck().last_log_index());
  ASSERT_LT(stuck().commit_index(), last.index);

  nodes_.run_for(3s);
  for (int i = 0; i < 200; ++i) {
    ASSERT_TRUE(put(leader_, busy_key_, Bytes(kSegment / 4, 'x')));
    nodes_.run_for(100ms);
  }
  EXPECT_LT(log_bytes(leader_), 2 * config().wal_bytes_max);

  machine(leader_).crash();
  machine(leader_).restart();
  nodes_.run_for(3s);
  ASSERT_EQ(stuck().last_log_index(), last.index);
  EXPECT_EQ(stuck().log_entry(last.index), last);
  machine(partner_).restart();
  nodes_.run_for(5s);
  EXPECT_GE(node(partner_).raft().last_applied(kStuck), last.index);
}

TEST_F(StuckGroupTest, AFullDiskGetsBackEvenAShortLog) {
  get_stuck();
  nodes_.run_for(3s);
  for (int i = 0; i < 10; ++i) ASSERT_TRUE(put(leader_, busy_key_, Bytes(kSegment / 4, 'x')));
  ASSERT_GT(log_bytes(leader_), 2 * kSegment);
  machine(leader_).disk().leave_free(config().disk_reserve_bytes / 2);
  nodes_.run_for(5s);
  EXPECT_FALSE(node(leader_).raft().disk_is_full());
  EXPECT_LT(log_bytes(leader_), kSegment);
}

}  // namespace
}  // namespace keelson
