// Leaders that spread themselves over the nodes.
#include <gtest/gtest.h>

#include "core/kv/spread.h"
#include "sim/disk/sim_disk.h"
#include "tests/core/node/world_of_nodes.h"

namespace keelson {
namespace {

using namespace std::chrono_literals;

constexpr std::size_t kGroups = 7;

class BalanceTest : public testing::Test {
 protected:
  BalanceTest() : nodes_(3, kGroups) {
    for (std::uint64_t group = 0; group < kGroups; ++group) nodes_.elect(GroupId(group));
  }
  void gather_on(std::size_t number) {
    for (std::uint64_t group = 0; group < kGroups; ++group) {
      const std::size_t leader = nodes_.leader(GroupId(group));
      if (leader == number) continue;
      const auto done = nodes_.on(leader, [&](Node& node) {
        return node.raft().transfer_leadership(
            GroupId(group), NodeId(number),
            Deadline::in(nodes_.cluster().machine(leader).clock(), 2s));
      });
      ASSERT_TRUE(done) << done.error().message;
    }
  }
  std::vector<std::size_t> led() {
    std::vector<std::size_t> counts(3);
    for (std::uint64_t group = 0; group < kGroups; ++group) {
      const std::size_t leader = nodes_.leader(GroupId(group));
      if (leader != 0) ++counts[leader - 1];
    }
    return counts;
  }
  bool hands_over_within(sim::Duration span) {
    const auto hands_over = [this] {
      for (std::uint64_t group = 0; group < kGroups; ++group) {
        const std::size_t leader = nodes_.leader(GroupId(group));
        if (leader == 0 || nodes_.cluster().node(leader)->raft().is_transferring(GroupId(group))) {
          return true;
        }
      }
      return false;
    };
    return nodes_.world().run_until(hands_over, nodes_.world().now() + span);
  }

  WorldOfNodes nodes_;
};

TEST_F(BalanceTest, ANodeThatLeadsEverythingHandsOverUntilAllLeadAboutTheSame) {
  gather_on(2);
  ASSERT_EQ(led()[1], kGroups);
  nodes_.run_for(90s);
  for (const std::size_t count : led()) {
    EXPECT_GE(count, kGroups / 3);
    EXPECT_LE(count, kGroups / 3 + 1);
  }
  EXPECT_EQ(nodes_.leader(GroupId(0)), 2u);  // Probes follow it.
}

TEST_F(BalanceTest, WhatIsBalancedStaysAsItIs) {
  nodes_.run_for(90s);
  std::vector<raft::Term> terms;
  const auto term = [&](std::uint64_t group) {
    return nodes_.cluster().node(1)->raft().core(GroupId(group)).current_term();
  };
  for (std::uint64_t group = 0; group < kGroups; ++group) terms.push_back(term(group));
  nodes_.run_for(90s);
  for (std::uint64_t group = 0; group < kGroups; ++group) EXPECT_EQ(term(group), terms[group]);
}

TEST_F(BalanceTest, NothingIsHandedToANodeThatIsGone) {
  gather_on(2);
  nodes_.cluster().machine(3).crash();
  nodes_.run_for(90s);
  EXPECT_EQ(led()[2], 0u);
  EXPECT_LE(led()[1], kGroups / 2 + 1);
  EXPECT_EQ(led()[0] + led()[1], kGroups);
}

TEST_F(BalanceTest, AHandoverToAStuckNodeIsNotRepeatedUntilItCatchesUp) {
  gather_on(2);
  nodes_.cluster().machine(3).disk().stick();
  for (std::uint64_t group = 0; group < kGroups; ++group) {
    ASSERT_TRUE(nodes_.on(2, [&](Node& node) {
      const kv::Batch batch{
          .mutations = {{kv::nth_spread(kv::kSpreads * group / kGroups + 1), "v"}}};
      return node.coordinator().execute(batch,
                                        Deadline::in(nodes_.cluster().machine(2).clock(), 2s));
    }));
  }
  ASSERT_TRUE(hands_over_within(20s));
  nodes_.run_for(200s);
  EXPECT_FALSE(hands_over_within(60s));
  nodes_.cluster().machine(3).disk().unstick();
  nodes_.run_for(90s);
  EXPECT_GE(led()[2], kGroups / 3);
}

// The planner waits five heartbeats for a step, which is less than a transfer may take.
TEST(FailedHandoverTest, IsRememberedHoweverLongItsCallerWaited) {
  for (const Duration patience : {0ms, 10ms, 2000ms}) {
    WorldOfNodes nodes(3, 1);
    nodes.elect(GroupId(0));
    const std::size_t leader = nodes.leader(GroupId(0));
    const std::size_t stuck = leader % 3 + 1;
    const Clock& clock = nodes.cluster().machine(leader).clock();
    nodes.cluster().machine(stuck).disk().stick();
    ASSERT_TRUE(nodes.on(leader, [&](Node& node) {
      return node.coordinator().execute({.mutations = {{"k", "v"}}}, Deadline::in(clock, 2s));
    }));
    ASSERT_FALSE(nodes.on(leader, [&](Node& node) {
      return node.raft().transfer_leadership(GroupId(0), NodeId(stuck),
                                             Deadline::in(clock, patience));
    }));
    nodes.run_for(2s);
    const raft::RaftNode& raft = nodes.cluster().node(leader)->raft();
    EXPECT_FALSE(raft.is_fit_to_lead(GroupId(0), NodeId(stuck))) << patience.count();
    EXPECT_TRUE(raft.is_fit_to_lead(GroupId(0), NodeId(stuck % 3 + 1))) << patience.count();
  }
}

TEST(ReturnedLeadTest, IsNotOfferedAgainIfItCameStraightBack) {
  for (const Duration kept_for : {10ms, 20'000ms}) {
    WorldOfNodes nodes(3, 1);
    const std::size_t first = nodes.elect();
    const std::size_t second = first % 3 + 1;
    for (const auto& [from, to] : {std::pair(first, second), std::pair(second, first)}) {
      ASSERT_TRUE(nodes.on(from, [target = NodeId(to)](Node& node) {
        return node.raft().transfer_leadership(GroupId(0), target, Deadline::in(node.clock(), 2s));
      }));
      nodes.run_for(kept_for);
    }
    const raft::RaftNode& raft = nodes.cluster().node(first)->raft();
    EXPECT_EQ(raft.would_keep_lead(GroupId(0), NodeId(second)), kept_for > 10ms);
    EXPECT_TRUE(raft.is_fit_to_lead(GroupId(0), NodeId(second)));
  }
}

TEST_F(BalanceTest, NothingIsHandedToAFullDisk) {
  gather_on(2);
  nodes_.cluster().machine(3).disk().leave_free(0);
  nodes_.run_for(90s);
  EXPECT_FALSE(nodes_.cluster().node(2)->raft().is_fit_to_lead(GroupId(0), NodeId(3)));
  EXPECT_FALSE(hands_over_within(60s));
  EXPECT_EQ(led()[2], 0u);
}

// n2 and n3 share g1, and each also leads a group that the other does not know.
TEST(BalanceOfUnequalGroupsTest, NoLeadGoesBackAndForth) {
  WorldOfNodes nodes(3, 4);
  const auto soon = [&](std::size_t number) {
    return Deadline::in(nodes.cluster().machine(number).clock(), 2s);
  };
  const auto give = [&](GroupId group, std::size_t to, std::size_t without) {
    const std::size_t leader = nodes.elect(group);
    (void)nodes.on(leader, [&](Node& node) {
      return node.raft().transfer_leadership(group, NodeId(to), soon(leader));
    });
    nodes.run_for(100ms);
    if (without == 0) return;
    ASSERT_TRUE(nodes.on(to, [&](Node& node) {
      raft::RaftNode& raft = node.raft();
      const raft::LogIndex index = raft.core(group).configuration().index;
      return raft.change_configuration(group, raft::Remove{NodeId(without)}, index, soon(to));
    }));
  };
  give(GroupId(0), 1, 0);
  give(GroupId(1), 2, 1);
  give(GroupId(2), 2, 3);
  give(GroupId(3), 3, 2);
  nodes.run_for(30s);
  const auto term = [&] { return nodes.cluster().node(2)->raft().core(GroupId(1)).current_term(); };
  const raft::Term before = term();
  nodes.run_for(90s);
  EXPECT_EQ(term(), before);
}

}  // namespace
}  // namespace keelson
