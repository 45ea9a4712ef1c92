// A follower catches up while clients write: over a slow link, and on a disk that holds one copy.
#include <gtest/gtest.h>

#include "core/kv/rows.h"
#include "sim/disk/sim_disk.h"
#include "tests/core/node/world_of_nodes.h"

namespace keelson {
namespace {

using namespace std::chrono_literals;

// n1 leads, and n3 catches up.
class LaggingFollower {
 public:
  static constexpr std::uint64_t kData = 4 << 20;
  static constexpr std::uint64_t kLog = 128 << 10;
  static constexpr std::uint64_t kLink = 1 << 20;  // Bytes per second.

  explicit LaggingFollower(std::size_t value_bytes = 32 << 10, std::size_t window_bytes = 8 << 20)
      : nodes(config(window_bytes)), value_bytes_(value_bytes) {
    CHECK(nodes.elect() == 1);
    write(kData);
    nodes.run_for(1s);
    machine(3).crash();
    nodes.run_for(2s);
    write(8 * kLog);
    nodes.run_for(1s);
  }

  void write(std::uint64_t bytes) {
    for (std::uint64_t i = 0; i < bytes / value_bytes_; ++i) {
      CHECK(nodes.on(1, [this](Node& leader) { return put(leader); }));
    }
  }
  void write_steadily(std::uint64_t bytes_per_second) {
    machine(1).spawn("writer", [this, bytes_per_second](Env& env) {
      for (Instant next = env.clock.now(); put(node(1));) {
        next = next + Duration(value_bytes_ * 1'000'000'000 / bytes_per_second);
        env.scheduler.sleep_until(next);
      }
    });
  }
  void come_back() {
    nodes.world().network().set_conditions(machine(1), machine(3),
                                           {.bytes_per_second = kLink, .window_bytes = 128 << 10});
    machine(3).restart();
  }
  void fill_disk_to_60_percent() {
    machine(3).disk().set_capacity(machine(3).disk().used_bytes() * 10 / 6);
  }

  bool catches_up() {
    for (int i = 0; i < 200; ++i) {
      const raft::LogIndex due = core(2).commit_index();
      nodes.run_for(300ms);
      longest_log = std::max(longest_log, core(nodes.leader()).log_bytes());
      if (is_up() && node(3).state().applied_index({}) >= due && core(3).may_stand()) return true;
    }
    return false;
  }
  template <typename Condition>
  bool reaches(Condition condition) {
    return nodes.world().run_until(condition, nodes.world().now() + 30s);
  }
  bool has_backlog() { return machine(1).disk().read_visible("backlog/g0-n3").has_value(); }
  bool is_up() { return nodes.cluster().node(3) != nullptr; }
  std::uint64_t snapshots() { return node(1).raft().snapshot_counts().sent; }
  sim::Machine& machine(std::size_t number) { return nodes.cluster().machine(number); }
  Node& node(std::size_t number) { return *nodes.cluster().node(number); }
  const raft::Raft& core(std::size_t number) { return node(number).raft().core({}); }

  WorldOfNodes nodes;
  std::uint64_t longest_log = 0;

 private:
  static NodeConfig config(std::size_t window_bytes) {
    NodeConfig config = scenarios::scenario_config(3, 1);
    config.log_bytes_max = config.wal_segment_bytes = config.state_unsaved_bytes_limit = kLog;
    config.wal_bytes_max = 4 * kLog;
    config.disk_reserve_bytes = 2 * kLog;
    config.inflight_bytes_max = window_bytes;
    config.append_bytes_max = 32 << 10;
    config.body_bytes_least = config.snapshot_chunk_bytes = 24 << 10;
    return config;
  }
  bool put(Node& leader) {
    const Bytes key = std::to_string(puts_++ % (kData / value_bytes_));
    return leader.coordinator()
        .execute({.mutations = {{key, Bytes(value_bytes_, 'x')}}}, Deadline::never())
        .has_value();
  }

  const std::size_t value_bytes_;
  std::uint64_t puts_ = 0;
};

TEST(CatchUpTest, OneSnapshotIsEnoughAndTheLogInMemoryStaysShort) {
  struct Case {
    const char* name;
    std::uint64_t percent_of_link;
    bool is_wiped = false;
    bool has_small_disk = false;
    std::size_t value_bytes = 32 << 10;
  };
  for (const Case& one : {Case{"nearly as fast as the link", 80},
                          {"wiped", 40, true},
                          {"small disk", 30, false, true},
                          {"small disk and values", 30, false, true, 8 << 10}}) {
    SCOPED_TRACE(one.name);
    LaggingFollower test(one.value_bytes);
    EXPECT_EQ(test.snapshots(), 0u) << "none is opened for a node that is down";
    if (one.has_small_disk) test.fill_disk_to_60_percent();
    if (one.is_wiped) test.machine(3).disk().wipe();
    test.write_steadily(test.kLink * one.percent_of_link / 100);
    test.come_back();
    EXPECT_TRUE(test.catches_up());
    test.nodes.run_for(3s);
    EXPECT_EQ(test.snapshots(), 1u);
    EXPECT_LT(test.longest_log, 3 * test.kLog);
    EXPECT_EQ(test.core(1).current_term(), raft::Term(1));
  }
}

TEST(CatchUpTest, ABacklogOnAFastLinkDoesNotFillTheFollowersMemory) {
  constexpr std::size_t kWindow = 64 << 10;
  LaggingFollower test(32 << 10, kWindow);
  test.come_back();
  ASSERT_TRUE(test.reaches([&] { return test.snapshots() == 1; }));
  test.write(2 * test.kData);
  ASSERT_TRUE(test.has_backlog());
  test.nodes.world().network().set_conditions(test.machine(1), test.machine(3), {});
  std::uint64_t longest = 0;
  EXPECT_TRUE(test.reaches([&] {
    longest = std::max(longest, test.core(3).log_bytes());
    return test.core(3).last_log_index() == test.core(1).last_log_index();
  }));
  EXPECT_GT(longest, 16 * kWindow) << "the backlog was too slow to test anything";
  EXPECT_LT(longest, 24 * kWindow);
  EXPECT_EQ(test.snapshots(), 1u);
}

TEST(CatchUpTest, ARestartOfTheFollowerCostsNoSecondSnapshot) {
  for (const Duration after : {2000ms, 2015ms, 6000ms}) {
    LaggingFollower test;
    test.write_steadily(test.kLink / 2);
    test.come_back();
    test.nodes.run_for(after);
    ASSERT_TRUE(test.has_backlog());
    test.machine(3).kill();
    test.machine(3).restart();
    EXPECT_TRUE(test.catches_up());
    EXPECT_EQ(test.snapshots(), 1u);
  }
}

TEST(CatchUpTest, ASnapshotGoesOnWhenItsSenderIsElectedAgain) {
  LaggingFollower test;
  test.come_back();
  test.write_steadily(test.kLink / 2);
  test.nodes.run_for(2s);
  ASSERT_TRUE(test.has_backlog());
  test.machine(2).crash();
  test.nodes.world().network().isolate(test.machine(1));
  ASSERT_TRUE(test.reaches([&] { return test.nodes.leader() == 0; }));
  test.nodes.run_for(1s);
  test.nodes.world().network().heal_all();
  EXPECT_TRUE(test.reaches([&] { return test.core(3).last_log_term() > raft::Term(1); }));
  EXPECT_EQ(test.snapshots(), 1u);
}

TEST(CatchUpTest, ABacklogGoesWhenItIsOfNoUseOrInTheWay) {
  const std::map<std::string, std::function<void(LaggingFollower&)>> events{
      {"the follower dies", [](auto& test) { test.machine(3).crash(); }},
      {"the disk fills", [](auto& test) { test.machine(1).disk().leave_free(0); }},
      {"the leader restarts", [](auto& test) {
         test.machine(1).kill();
         test.machine(1).restart();
       }}};
  for (const auto& [name, happen] : events) {
    LaggingFollower test;
    test.write_steadily(test.kLink * 3 / 4);
    test.come_back();
    test.nodes.run_for(2s);
    ASSERT_TRUE(test.has_backlog());
    happen(test);
    test.nodes.run_for(5s);
    EXPECT_FALSE(test.has_backlog()) << name;
  }
}

TEST(CatchUpTest, ABurstCostsAConnectedFollowerNoSnapshot) {
  LaggingFollower test;
  test.come_back();
  ASSERT_TRUE(test.catches_up());
  test.write(5 * test.kLog);
  EXPECT_TRUE(test.catches_up());
  EXPECT_EQ(test.snapshots(), 1u);
}

TEST(CatchUpTest, AReplicaThatHasDroppedItsStateNeitherLeadsNorCountsAsACopy) {
  for (const bool loses_power : {false, true}) {
    LaggingFollower test;
    test.fill_disk_to_60_percent();
    test.come_back();
    ASSERT_TRUE(test.reaches([&] { return test.is_up() && test.core(3).needs_snapshot(); }));
    const raft::LogIndex end_of_log = test.core(3).last_log_index();
    test.nodes.run_for(300ms);
    test.machine(1).crash();
    if (loses_power) {
      test.machine(3).crash();
      test.machine(3).restart();
    }
    ASSERT_TRUE(test.reaches([&] { return test.nodes.leader() != 0; }));
    EXPECT_EQ(test.nodes.leader(), 2u);
    EXPECT_FALSE(test.core(3).may_stand());
    EXPECT_EQ(test.core(3).last_log_index(), end_of_log);
    const raft::LogIndex committed = test.core(2).commit_index();
    ASSERT_TRUE(test.reaches([&] { return test.core(2).commit_index() > committed; }));
    EXPECT_FALSE(test.core(3).needs_snapshot());
  }
}

TEST(CatchUpTest, AStateStaysIfTheDiskHasRoomForTwo) {
  LaggingFollower test;
  test.machine(3).disk().set_capacity(3 * test.kData);
  test.come_back();
  EXPECT_FALSE(test.reaches([&] { return test.is_up() && test.core(3).needs_snapshot(); }));
  EXPECT_TRUE(test.catches_up());
  EXPECT_LT(test.machine(3).disk().used_bytes(), test.kData * 3 / 2);
}

TEST(CatchUpTest, ADistantLearnerRegainsItsVoteAlthoughManyEntriesAreOnTheirWay) {
  WorldOfNodes nodes;
  ASSERT_EQ(nodes.elect(), 1u);
  for (int i = 0; i < 8; ++i) {
    nodes.begin_on(1, [](Node& node) {
      while (node.coordinator().execute({.mutations = {{"k", "v"}}}, Deadline::never())) {
      }
    });
  }
  sim::Machine& learner = nodes.cluster().machine(3);
  learner.kill();
  learner.disk().wipe();
  nodes.world().network().clog(learner, nodes.cluster().machine(1), 30ms);
  learner.restart();
  const raft::Raft& leader = nodes.cluster().node(1)->raft().core({});
  for (const bool votes : {false, true}) {
    EXPECT_TRUE(
        nodes.world().run_until([&] { return leader.configuration().is_voter(NodeId(3)) == votes; },
                                nodes.world().now() + 2s));
  }
}

TEST(OldVersionsTest, TheyGoAsFastAsTheyAreWritten) {
  WorldOfNodes nodes(1);
  nodes.elect();
  kv::Batch batch;
  for (int i = 0; i < 5000; ++i) batch.mutations.push_back({std::to_string(i), "v"});
  ASSERT_TRUE(nodes.on(1, [&](Node& node) {
    kv::Coordinator& store = node.coordinator();
    return store.client().read({}, {.at = kv::Timestamp()}, Deadline::never()) &&
           store.execute(batch, Deadline::never()) && store.execute(batch, Deadline::never());
  }));
  const auto old_versions = [](Node& node) {
    return node.state().scan({}, kv::kHistoryRows, kv::end_of(kv::kHistoryRows), 9999)->size();
  };
  EXPECT_EQ(nodes.on(1, old_versions), 5000u);
  nodes.run_for(10s);
  EXPECT_EQ(nodes.on(1, old_versions), 0u);
}

}  // namespace
}  // namespace keelson
