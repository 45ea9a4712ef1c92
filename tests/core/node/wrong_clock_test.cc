// The date of nodes and the time of their log, while machines' clocks are wrong.
#include <gtest/gtest.h>

#include "core/date/dates.h"
#include "core/raft/protocol_version.h"
#include "core/recovery/recovery.h"
#include "core/sqs/store/call.h"
#include "tests/core/node/world_of_nodes.h"
#include "tests/core/runtime/manual_clock.h"

namespace keelson {
namespace {

using namespace std::chrono_literals;

constexpr std::int64_t kWrongByMs = std::int64_t{400} * 86'400'000;

std::int64_t log_ms_of(WorldOfNodes& nodes, std::size_t number) {
  return nodes.on(number, [](Node& node) { return kv::ms_of(node.coordinator().now()); });
}

TEST(WrongClockTest, OneClockMovesNeitherTheDateNorTheLog) {
  const struct {
    bool is_third_down, do_restart;
  } rows[] = {{false, false}, {true, false}, {false, true}, {true, true}};
  for (const auto& row : rows) {
    for (const std::int64_t step : {kWrongByMs, -kWrongByMs}) {
      SCOPED_TRACE(testing::Message() << "row " << &row - rows << ", step " << step);
      WorldOfNodes nodes;
      scenarios::Cluster& cluster = nodes.cluster();
      ASSERT_EQ(nodes.elect(), 1U);
      nodes.run_for(1s);
      if (row.is_third_down) cluster.machine(3).kill();
      cluster.machine(1).clock().step_wall(step);
      for (std::size_t each = 1; row.do_restart && each <= 2; ++each) {
        cluster.machine(each).kill();
        cluster.machine(each).restart();
      }
      nodes.run_for(10s);
      const std::int64_t true_ms = cluster.machine(2).clock().wall_ms();
      for (const std::size_t each : {1, 2}) {
        EXPECT_NEAR(log_ms_of(nodes, each), true_ms, 2000);
        // To a slow node that starts beside one peer, the log and that peer may both be ahead.
        if (each == 1 && step < 0 && row.is_third_down && row.do_restart) continue;
        EXPECT_NEAR(cluster.node(each)->queues().clock.wall_ms(), true_ms, 2000);
      }
    }
  }
}

// The test writes only one row, so only the leader's own records show how time passes.
TEST(WrongClockTest, AWaitKeepsItsLengthWhileALoneMachineHoldsTheLogAndAfterwards) {
  NodeConfig config = scenarios::scenario_config(1, 1);
  config.clock_step_wait = 60s;
  WorldOfNodes nodes(config);
  nodes.elect();
  nodes.run_for(1s);
  nodes.cluster().machine(1).clock().step_wall(kWrongByMs);
  const std::uint64_t version = nodes.on(1, [](Node& node) {
    return node.coordinator().execute({.mutations = {{"k", "v"}}}, Deadline::never())->version;
  });
  const auto left_ms_of = [&](std::int64_t wait_ms) {
    return nodes.on(1, [&](Node& node) {
      const api::sqs::Context& queues = node.queues();
      const Deadline deadline = Deadline::in(queues.clock, 5s);
      const std::int64_t end_ms =
          queues.store.end_of_wait(version, wait_ms, queues.clock, deadline);
      return end_ms - queues.store.now_ms();
    });
  };
  nodes.run_for(30s);
  EXPECT_NEAR(left_ms_of(20'000), -10'000, 1000);
  nodes.run_for(40s);
  ASSERT_GT(log_ms_of(nodes, 1), kv::ms_of(kv::Timestamp(version)) + kWrongByMs);
  EXPECT_GE(left_ms_of(100'000), 29'000);
  EXPECT_LE(left_ms_of(100'000), 40'000);
}

TEST(WrongClockTest, TheOnlySurvivorOfARecoveryKeepsTheDateOfTheMajority) {
  WorldOfNodes nodes;
  scenarios::Cluster& cluster = nodes.cluster();
  nodes.elect();
  nodes.run_for(1s);
  cluster.machine(1).clock().step_wall(kWrongByMs);
  for (const std::size_t each : {2, 3}) cluster.machine(each).kill();
  nodes.run_for(2s);
  ASSERT_TRUE(nodes.on(1, [](Node& node) {
    return node.recovery().recover({GroupId(0)}, {NodeId(2), NodeId(3)}, Deadline::never());
  }));
  nodes.run_for(20s);
  EXPECT_NEAR(log_ms_of(nodes, 1), cluster.machine(2).clock().wall_ms(), 2000);

  // Its date follows later steps, such as the one after a pause of its machine. The log waits.
  constexpr std::int64_t kHourMs = 3'600'000;
  for (const std::int64_t step : {-kWrongByMs, kHourMs}) {
    cluster.machine(1).clock().step_wall(step);
    nodes.run_for(5s);
    EXPECT_NEAR(cluster.node(1)->clock().wall_ms(), cluster.machine(1).clock().wall_ms(), 2000);
    EXPECT_NEAR(log_ms_of(nodes, 1), cluster.machine(2).clock().wall_ms(), 2000);
  }
  EXPECT_NE(date::describe_hold(cluster.node(1)->clock()), "");
  EXPECT_FALSE(cluster.node(1)->majority_clock().confirm(cluster.machine(2).clock().wall_ms()));
  EXPECT_TRUE(cluster.node(1)->majority_clock().confirm(cluster.machine(1).clock().wall_ms()));
  nodes.run_for(5s);
  EXPECT_NEAR(log_ms_of(nodes, 1), cluster.machine(1).clock().wall_ms(), 2000);
  EXPECT_EQ(date::describe_hold(cluster.node(1)->clock()), "");
}

TEST(WrongClockTest, ALogThatIsFarAheadGoesOnAtTheTrueRate) {
  for (const std::size_t size : {1, 3}) {
    WorldOfNodes nodes(size);
    nodes.elect();
    for (const std::int64_t step : {kWrongByMs, -kWrongByMs}) {
      for (sim::Machine* const each : nodes.cluster().machines()) each->clock().step_wall(step);
      nodes.run_for(2s);
    }
    for (int start = 0; start < 2; ++start) {
      const std::int64_t before = log_ms_of(nodes, size);
      EXPECT_GT(before, nodes.cluster().machine(1).clock().wall_ms() + kWrongByMs / 2);
      nodes.run_for(10s);
      EXPECT_NEAR(log_ms_of(nodes, size) - before, 10'000, 300);
      for (sim::Machine* const each : nodes.cluster().machines()) each->kill();
      nodes.cluster().start();
      nodes.run_for(5s);
    }
  }
}

TEST(WrongClockTest, TheReadingOfADeadNodeCountsOnlyWhileAVoterThatShouldTellIsMissing) {
  for (const std::size_t voters_that_tell : {1, 3}) {
    ManualClock machine;
    date::MajorityClock clock(machine, NodeId(1), 4s, [&] {
      return date::MajorityClock::Cluster{voters_that_tell, -kWrongByMs};
    });
    clock.note_reading(NodeId(3), -kWrongByMs);
    machine.advance_to(machine.now() + 10s);
    EXPECT_EQ(machine.wall_ms() - clock.wall_ms(), voters_that_tell == 1 ? 0 : kWrongByMs);
  }
}

TEST(WrongClockTest, AStartBetweenAFastAndASlowClockGoesByTheLog) {
  const ManualClock fast{};
  const std::int64_t right = -kWrongByMs;
  date::MajorityClock clock(fast, NodeId(1), 4s, [&] {
    return date::MajorityClock::Cluster{5, right};
  });
  clock.note_reading(NodeId(2), right);
  clock.note_reading(NodeId(3), right - 2 * kWrongByMs);
  EXPECT_EQ(clock.wall_ms(), right);
}

// The peers may take a write before their first pings tell of the leap.
TEST(WrongClockTest, AStepThatNoMajorityHasJudgedLeavesTheDateInDoubt) {
  struct : ManualClock {
    std::int64_t wall_ms() const override { return ManualClock::wall_ms() + step_ms; }
    std::int64_t step_ms = 0;
  } machine;
  date::MajorityClock clock(machine, NodeId(1), 4s, [] { return date::MajorityClock::Cluster{3}; });
  clock.note_reading(NodeId(2), 0);
  machine.advance_to(machine.now() + 10s);
  machine.step_ms = kWrongByMs;
  for (const std::int64_t date_ms : {10'000, 20'000}) {
    EXPECT_EQ(clock.wall_ms(), date_ms);
    EXPECT_EQ(date::at_the_latest(clock), date_ms + kWrongByMs);
    machine.advance_to(machine.now() + 10s);
  }
  clock.note_reading(NodeId(2), 30'000);
  clock.note_reading(NodeId(3), 30'000);
  EXPECT_EQ(date::at_the_latest(clock), 30'000);
}

TEST(WrongClockTest, OnlyAMajorityOfMachinesMovesTheDate) {
  const NodeId n2(2), n3(3), n4(4);
  const struct {
    std::size_t voters;
    std::vector<NodeId> ahead;
    bool is_moved;
  } rows[] = {{2, {n2}, false},
              {3, {n2, node_on_core(n2, 1)}, false},
              {3, {n2, n3}, true},
              {5, {n2, n3}, false},
              {5, {n2, n3, n4}, true}};
  for (const auto& row : rows) {
    const ManualClock machine{};
    date::MajorityClock clock(machine, NodeId(1), 4s,
                              [&] { return date::MajorityClock::Cluster{row.voters}; });
    for (const NodeId peer : row.ahead) clock.note_reading(peer, kWrongByMs);
    EXPECT_EQ(clock.wall_ms(), row.is_moved ? kWrongByMs : 0) << &row - rows;
  }
}

}  // namespace
}  // namespace keelson
