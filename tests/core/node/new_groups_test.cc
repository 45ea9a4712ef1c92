// Groups that the planner creates while the nodes run.
#include <gmock/gmock.h>

#include "core/kv/spread.h"
#include "core/node/siblings.h"
#include "core/placement/messages.h"
#include "core/placement/placement.h"
#include "sim/disk/sim_disk.h"
#include "tests/core/node/world_of_nodes.h"

namespace keelson {
namespace {

using namespace std::chrono_literals;

// The planner calls only the members of the default group, and those that they name.
TEST(RollCallTest, AFollowerNamesALeaderThatThePlannerHasNotHeard) {
  WorldOfNodes nodes(3, 2);
  const GroupId group(1);
  const NodeId leader(nodes.elect(group));
  nodes.elect();
  const auto named_after = [&](std::vector<placement::GroupReport> heard) {
    return nodes.on(leader.value % 3 + 1, [&](Node& node) {
      const placement::Request call{placement::RollCall{.groups = heard}};
      return placement::decode_reply(node.placement().serve(encode(call)))->survey.unheard_leaders;
    });
  };
  const placement::GroupReport first{.id = GroupId(0), .leader = NodeId(nodes.leader())};
  EXPECT_THAT(named_after({first}), testing::ElementsAre(leader));
  EXPECT_THAT(named_after({first, {.id = group, .leader = leader}}), testing::IsEmpty());
}

class NewGroupsTest : public testing::Test {
 protected:
  Deadline soon(std::size_t number) {
    return Deadline::in(nodes_.cluster().machine(number).clock(), 5s);
  }
  bool put(std::size_t number, const Bytes& key) {
    return nodes_.on(number, [&](Node& node) {
      return node.coordinator().execute({.mutations = {{key, "v"}}}, soon(number)).has_value();
    });
  }
  bool has(std::size_t number, const Bytes& key) {
    return nodes_.on(number, [&](Node& node) {
      const auto found = node.coordinator().get({key}, soon(number));
      return found && found->at(0).has_value();
    });
  }
  void order(const placement::Order& order) {
    const std::size_t leader = nodes_.elect();
    ASSERT_TRUE(nodes_.on(
        leader, [&](Node& node) { return node.placement().change(order, soon(leader)); }));
  }
  void block_adding(std::size_t number, bool is_blocked) {
    nodes_.cluster().machine(number).spawn("test", [is_blocked](Env& env) {
      CHECK(is_blocked ? env.disk.create_directory("GROUPS.tmp", Deadline::never())
                       : env.disk.remove("GROUPS.tmp", Deadline::never()));
    });
  }
  void grow() {
    order(placement::Configure{.is_on = true, .groups_per_machine = 1});
    nodes_.run_for(20s);
    ASSERT_TRUE(nodes_.cluster().node(1)->raft().has_group(GroupId(3)));
  }

  WorldOfNodes nodes_{3};
};

TEST_F(NewGroupsTest, TheyStartAfterAPowerLossWithoutTheDefaultGroup) {
  const Bytes key = kv::nth_spread(kv::kSpreads - 1);
  ASSERT_TRUE(put(nodes_.elect(), key));
  grow();
  for (sim::Machine* const machine : nodes_.cluster().machines()) machine->crash();
  nodes_.cluster().machine(1).restart();
  nodes_.run_for(1s);
  const raft::Raft& alone = nodes_.cluster().node(1)->raft().core(GroupId(3));
  EXPECT_EQ(alone.configuration().voters_count(), 3U);
  nodes_.cluster().start();
  nodes_.run_for(2s);
  for (std::size_t number = 1; number <= 3; ++number) EXPECT_TRUE(has(number, key));
}

TEST_F(NewGroupsTest, EveryNodeIsReadyWhileTheyAreCreated) {
  nodes_.run_for(2s);
  order(placement::Configure{.is_on = true, .groups_per_machine = 1});
  for (int step = 0; step < 1000; ++step) {
    nodes_.run_for(10ms);
    ASSERT_TRUE(nodes_.cluster().node(2)->siblings().is_ready()) << step;
  }
  EXPECT_TRUE(nodes_.cluster().node(2)->raft().has_group(GroupId(2)));
}

TEST_F(NewGroupsTest, ANodeThatCannotAddThemServesTheirKeys) {
  const std::size_t late = nodes_.elect() % 3 + 1;
  block_adding(late, true);
  order(placement::Configure{.is_on = true, .groups_per_machine = 1});
  nodes_.run_for(10s);
  Node& node = *nodes_.cluster().node(late);
  ASSERT_EQ(node.coordinator().group_of("key"), GroupId(1));
  ASSERT_FALSE(node.raft().has_group(GroupId(1)));
  EXPECT_TRUE(put(late, "key"));
  EXPECT_TRUE(has(late, "key"));
  block_adding(late, false);
  nodes_.run_for(10s);
  EXPECT_TRUE(node.raft().has_group(GroupId(3)));
}

TEST_F(NewGroupsTest, ANodeThatStartsWaitsForAGroupThatTheLeaderHasNotAdded) {
  const std::size_t follower = nodes_.elect() % 3 + 1;
  for (std::size_t number = 1; number <= 3; ++number) block_adding(number, true);
  order(placement::Configure{.is_on = true, .groups_per_machine = 1});
  nodes_.run_for(5s);
  nodes_.cluster().machine(follower).kill();
  nodes_.cluster().start();
  nodes_.run_for(2 * nodes_.cluster().node(follower % 3 + 1)->config().election_timeout);
  EXPECT_FALSE(nodes_.cluster().node(follower)->siblings().is_ready());
  nodes_.run_for(5s);  // A group that has no leader for so long is left out.
  EXPECT_TRUE(nodes_.cluster().node(follower)->siblings().is_ready());
}

TEST_F(NewGroupsTest, ADamagedFileIsRestoredOrNamed) {
  grow();
  const auto restart_with_damaged = [this](const std::vector<std::string>& paths) {
    sim::Machine& machine = nodes_.cluster().machine(1);
    machine.kill();
    for (const std::string& path : paths) {
      ASSERT_TRUE(machine.disk().harm_at(sim::HarmKind::flipped_bits, path, 20, 1));
    }
    nodes_.cluster().start();
    nodes_.run_for(1s);
  };
  restart_with_damaged({"GROUPS"});
  ASSERT_NE(nodes_.cluster().node(1), nullptr);
  restart_with_damaged({"GROUPS", "copies/GROUPS"});
  EXPECT_THAT(nodes_.cluster().start_failure(1),
              testing::HasSubstr("GROUPS of the data directory"));
}

}  // namespace
}  // namespace keelson
