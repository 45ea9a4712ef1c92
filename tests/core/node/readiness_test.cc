#include "core/node/readiness.h"

#include <gtest/gtest.h>

#include "core/kv/spread.h"
#include "sim/disk/sim_disk.h"
#include "tests/core/node/world_of_nodes.h"

namespace keelson {
namespace {

using namespace std::chrono_literals;

NodeConfig five_nodes_and_three_groups(std::size_t snapshot_chunk_bytes) {
  NodeConfig config = scenarios::scenario_config(5, 3);
  config.balance_interval = Duration::zero();
  config.append_bytes_max = 1 << 10;  // Catching up takes many round trips.
  config.inflight_appends_max = 1;
  config.snapshot_chunk_bytes = snapshot_chunk_bytes;
  return config;
}

// g0 has all five nodes, g1 has n1 to n3, and g2 has n3 to n5.
class ReadinessTest : public testing::Test {
 protected:
  explicit ReadinessTest(std::size_t snapshot_chunk_bytes = NodeConfig().snapshot_chunk_bytes)
      : nodes_(five_nodes_and_three_groups(snapshot_chunk_bytes)) {}

  void SetUp() override {
    keep(GroupId(1), 1, {4, 5});
    keep(GroupId(2), 4, {1, 2});
    nodes_.run_for(2s);
    ASSERT_EQ(ready(), "12345");
  }

  Deadline soon(std::size_t number) { return Deadline::in(machine(number).clock(), 5s); }
  sim::Machine& machine(std::size_t number) { return nodes_.cluster().machine(number); }
  const raft::Raft& core(std::size_t number, GroupId group) {
    return nodes_.cluster().node(number)->raft().core(group);
  }

  void change(GroupId group, const raft::ConfigurationChange& what) {
    nodes_.run_for(200ms);
    const std::size_t leader = nodes_.leader(group);
    ASSERT_TRUE(nodes_.on(leader, [&](Node& node) {
      const raft::LogIndex present = core(leader, group).configuration().index;
      return node.raft().change_configuration(group, what, present, soon(leader));
    }));
  }
  void hand_over(GroupId group, std::size_t to) {
    const std::size_t leader = nodes_.leader(group);
    (void)nodes_.on(leader, [&](Node& node) {
      return node.raft().transfer_leadership(group, NodeId(to), soon(leader));
    });
  }
  void keep(GroupId group, std::size_t leader, const std::vector<std::size_t>& removed) {
    nodes_.elect(group);
    hand_over(group, leader);
    for (const std::size_t number : removed) change(group, raft::Remove{NodeId(number)});
  }
  bool write_to_g1(std::size_t number, int rows) {
    return nodes_.on(number, [&](Node& node) {
      for (int row = 0; row < rows; ++row) {
        const Bytes key = kv::nth_spread(kv::kSpreads / 2) + std::to_string(row);
        const kv::Batch batch{.mutations = {{key, Bytes(1 << 10, 'v')}}};
        if (!node.coordinator().execute(batch, soon(number))) return false;
      }
      return true;
    });
  }

  bool is_ready(std::size_t number) {
    const Node* const node = nodes_.cluster().node(number);
    return node != nullptr && node->readiness().is_machine_ready();
  }
  std::string ready() {
    std::string numbers;
    for (std::size_t number = 1; number <= 5; ++number) {
      if (is_ready(number)) numbers += std::to_string(number);
    }
    return numbers;
  }
  void start_until_ready(std::size_t number) {
    nodes_.cluster().start();
    ASSERT_TRUE(
        nodes_.world().run_until([&] { return is_ready(number); }, nodes_.world().now() + 20s));
  }

  WorldOfNodes nodes_;
};

class SlowSnapshotTest : public ReadinessTest {
 protected:
  SlowSnapshotTest() : ReadinessTest(1 << 10) {}
};

TEST_F(ReadinessTest, AWipedNodeIsReadyOnlyWithAllItsVotes) {
  ASSERT_TRUE(write_to_g1(1, 500));
  const Incarnation lost = core(1, GroupId(1)).configuration().find(NodeId(3))->incarnation;
  machine(3).kill();
  machine(3).disk().wipe();
  start_until_ready(3);
  for (const GroupId group : {GroupId(0), GroupId(1), GroupId(2)}) {
    const raft::Member& member = *core(nodes_.leader(group), group).configuration().find(NodeId(3));
    EXPECT_TRUE(member.is_voter && member.incarnation != lost) << to_string(group);
  }
}

// The slow link keeps the connection and the snapshot going, but each question times out.
TEST_F(SlowSnapshotTest, AWipedNodeThatHearsItsLeaderIsNotReadyWithoutAnAnswer) {
  hand_over(GroupId(0), 4);
  ASSERT_TRUE(write_to_g1(1, 200));
  ASSERT_TRUE(nodes_.on(1, [](Node& node) { return node.raft().compact_now(); }));
  machine(3).kill();
  machine(3).disk().wipe();
  nodes_.cluster().start();
  const auto knows_leader = [this] {
    Node* const node = nodes_.cluster().node(3);
    return node != nullptr && core(3, GroupId(1)).leader() == NodeId(1) &&
           node->coordinator().client().reachable_leader(GroupId(1)) == NodeId(1);
  };
  ASSERT_TRUE(nodes_.world().run_until(knows_leader, nodes_.world().now() + 5s));
  nodes_.world().network().clog(machine(3), machine(1), 270ms);
  EXPECT_FALSE(nodes_.world().run_until([&] { return is_ready(3); }, nodes_.world().now() + 3s));
  EXPECT_EQ(core(3, GroupId(1)).configuration().find(NodeId(3)), nullptr);
  nodes_.world().network().heal_all();
  start_until_ready(3);
}

TEST_F(ReadinessTest, ARestartedNodeIsReadyOnlyWithWhatItMissed) {
  machine(2).kill();
  ASSERT_TRUE(write_to_g1(1, 500));
  const raft::LogIndex committed = core(1, GroupId(1)).commit_index();
  start_until_ready(2);
  EXPECT_GE(nodes_.cluster().node(2)->raft().last_applied(GroupId(1)), committed);
}

TEST_F(ReadinessTest, AGroupWithoutALeaderMakesNoNodeUnreadyEvenAfterARestart) {
  machine(1).kill();
  machine(2).kill();
  nodes_.run_for(3s);
  EXPECT_EQ(ready(), "345");
  machine(3).kill();
  machine(3).restart();
  nodes_.run_for(3s);
  EXPECT_EQ(ready(), "345");
}

TEST_F(ReadinessTest, NodesAreReadyWithoutTheDefaultGroup) {
  hand_over(GroupId(0), 1);
  for (const std::size_t number : {4, 5}) change(GroupId(0), raft::Demote{NodeId(number)});
  machine(1).kill();
  machine(2).kill();
  nodes_.run_for(3s);
  EXPECT_EQ(ready(), "345");
}

TEST_F(ReadinessTest, ANodeThatReachesNoLeaderIsNotReady) {
  for (const std::size_t other : {1, 2, 3, 4}) {
    nodes_.world().network().cut(machine(5), machine(other));
    nodes_.world().network().cut(machine(other), machine(5));
  }
  nodes_.run_for(3s);
  EXPECT_EQ(ready(), "1234");
}

TEST_F(ReadinessTest, AReplicaOnItsWayLeavesItsNodeReady) {
  ASSERT_TRUE(write_to_g1(1, 500));
  change(GroupId(1), raft::AddLearner{NodeId(5), {}, {}});
  EXPECT_FALSE(nodes_.world().run_until([&] { return !is_ready(5); }, nodes_.world().now() + 3s));
}

TEST_F(ReadinessTest, ALearnerThatWasRemovedUnnoticedFindsTheNextLeader) {
  change(GroupId(1), raft::AddLearner{NodeId(5), {}, {}});
  nodes_.run_for(1s);
  machine(5).pause();
  nodes_.run_for(2s);
  change(GroupId(1), raft::Remove{NodeId(5)});
  hand_over(GroupId(1), 2);
  nodes_.run_for(1s);
  machine(5).resume();
  nodes_.run_for(4s);
  EXPECT_TRUE(write_to_g1(5, 1));
}

TEST_F(ReadinessTest, AWipedNodeLearnsAgainWhichGroupsItHasLeft) {
  machine(5).crash();
  machine(5).disk().wipe();
  machine(5).restart();
  nodes_.run_for(5s);
  EXPECT_TRUE(core(5, GroupId(1)).is_removed());
  EXPECT_FALSE(core(5, GroupId(2)).is_removed());
}

}  // namespace
}  // namespace keelson
