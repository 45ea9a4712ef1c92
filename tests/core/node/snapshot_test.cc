// Compaction, snapshots and lost disks between whole nodes in a healthy world.
#include <gtest/gtest.h>

#include <set>

#include "sim/disk/sim_disk.h"
#include "tests/core/node/world_of_nodes.h"

namespace keelson {
namespace {

using namespace std::chrono_literals;

constexpr GroupId kFirst{0};

class SnapshotTest : public testing::Test {
 protected:
  void write(std::size_t count) {
    const std::size_t leader = nodes_.leader() != 0 ? nodes_.leader() : nodes_.elect();
    for (std::size_t i = 0; i < count; ++i) {
      const auto done = nodes_.on(leader, [&](Node& node) {
        kv::Batch batch;
        batch.mutations = {{.key = "key/" + std::to_string(i), .value = Bytes(100, 'x')}};
        return node.coordinator().execute(
            std::move(batch),
            Deadline::in(nodes_.cluster().machine(leader).clock(), 5s));
      });
      ASSERT_TRUE(done.has_value()) << done.error().message;
    }
  }
  void compact(std::size_t number) {
    const auto done = nodes_.on(number, [](Node& node) { return node.raft().compact_now(); });
    ASSERT_TRUE(done.has_value()) << done.error().message;
  }
  // REQUIRES: the node is down.
  void lose_state(std::size_t number) {
    sim::SimDisk& disk = nodes_.cluster().machine(number).disk();
    auto content = disk.visible_content();
    std::erase_if(content.files, [](const auto& file) { return file.first.starts_with("state/"); });
    disk.fill(content);
  }
  const raft::Raft& core(std::size_t number) {
    return nodes_.cluster().node(number)->raft().core(kFirst);
  }
  bool all_agree() {
    std::set<std::uint64_t> digests;
    for (std::size_t number = 1; number <= nodes_.cluster().size(); ++number) {
      Node* const node = nodes_.cluster().node(number);
      if (node == nullptr) return false;
      if (node->state().label(kFirst).index != core(nodes_.leader()).commit_index()) return false;
      digests.insert(node->state().digest(kFirst));
    }
    return digests.size() == 1;
  }
  void expect_agreement(Duration within = 10s) {
    EXPECT_TRUE(nodes_.world().run_until(
        [&] { return nodes_.leader() != 0 && all_agree(); }, nodes_.world().now() + within));
  }

  // Its state was the snapshot's a little before it was told so.
  void expect_installed(std::size_t number) {
    const auto installed = [&] {
      return nodes_.cluster().node(number)->raft().snapshot_counts().installed == 1;
    };
    EXPECT_TRUE(nodes_.world().run_until(installed, nodes_.world().now() + 1s));
  }

  WorldOfNodes nodes_;
};

TEST_F(SnapshotTest, CompactionCutsTheLogUpToWhatIsApplied) {
  write(20);
  const std::size_t leader = nodes_.leader();
  ASSERT_EQ(core(leader).log_start().index, raft::LogIndex(0));
  compact(leader);
  EXPECT_EQ(core(leader).log_start().index, core(leader).commit_index());
  write(3);
  expect_agreement();
}

TEST_F(SnapshotTest, ARestartGoesOnFromTheStateAndTheRestOfTheLog) {
  write(20);
  const std::size_t leader = nodes_.leader();
  compact(leader);
  write(5);
  nodes_.cluster().machine(leader).kill();
  nodes_.run_for(10ms);
  nodes_.cluster().machine(leader).restart();
  nodes_.elect();
  expect_agreement();
  EXPECT_FALSE(core(leader).needs_snapshot());
  EXPECT_GT(core(leader).log_start().index, raft::LogIndex(0));
}

TEST_F(SnapshotTest, AFollowerThatMissedWhatIsCutIsSentASnapshot) {
  const std::size_t leader = nodes_.elect();
  const std::size_t follower = leader == 1 ? 2 : 1;
  nodes_.cluster().machine(follower).kill();
  write(30);
  const std::size_t now_leading = nodes_.leader();
  for (std::size_t number = 1; number <= 3; ++number) {
    if (number != follower) compact(number);
  }
  nodes_.cluster().machine(follower).restart();
  expect_agreement();
  EXPECT_GE(nodes_.cluster().node(now_leading)->raft().snapshot_counts().sent, 1u);
  expect_installed(follower);
}

TEST_F(SnapshotTest, ANodeWhoseStateIsGoneIsGivenItByAPeer) {
  write(20);
  for (std::size_t number = 1; number <= 3; ++number) compact(number);
  const std::size_t leader = nodes_.elect();
  const std::size_t victim = leader == 1 ? 2 : 1;
  sim::Machine& machine = nodes_.cluster().machine(victim);
  machine.kill();
  lose_state(victim);
  machine.restart();
  expect_agreement();
  expect_installed(victim);
}

// A new leader has yet to apply the end of its log, and can commit nothing. The node without a
// state tells it how far the snapshot must reach.
TEST_F(SnapshotTest, ANewLeadersSnapshotReachesTheLogOfANodeWithoutItsState) {
  write(20);
  for (std::size_t number = 1; number <= 3; ++number) compact(number);
  write(20);
  const std::size_t victim = nodes_.elect() == 1 ? 2 : 1;
  compact(victim);
  for (sim::Machine* const machine : nodes_.cluster().machines()) machine->crash();
  lose_state(victim);
  nodes_.cluster().machine(victim).restart();
  nodes_.run_for(1s);  // It has written down that it needs a snapshot.
  for (std::size_t number = 1; number <= 3; ++number) {
    if (number != victim) nodes_.cluster().machine(number).restart();
  }
  ASSERT_TRUE(nodes_.world().run_until([&] { return nodes_.leader() != 0; },
                                       nodes_.world().now() + 5s));
  sim::Machine& third = nodes_.cluster().machine(6 - victim - nodes_.leader());
  sim::SimDisk& disk = nodes_.cluster().machine(victim).disk();
  third.pause();
  disk.stick();
  nodes_.run_for(200ms);
  third.resume();
  disk.unstick();
  expect_agreement(1s);
  EXPECT_EQ(nodes_.cluster().node(nodes_.leader())->raft().snapshot_counts().sent, 1u);
  expect_installed(victim);
}

// It would lead on, and whoever needs its snapshot would stay behind.
TEST_F(SnapshotTest, ALeaderThatCannotReadItsStateForASnapshotHandsOver) {
  write(20);
  for (std::size_t number = 1; number <= 3; ++number) compact(number);
  const std::size_t leader = nodes_.elect();
  const std::size_t victim = leader == 1 ? 2 : 1;
  nodes_.cluster().machine(victim).kill();
  lose_state(victim);
  sim::Machine& machine = nodes_.cluster().machine(leader);
  machine.disk().fail_next(sim::DiskOperation::read, 4, "state/");
  nodes_.cluster().machine(victim).restart();
  EXPECT_TRUE(nodes_.world().run_until([&] { return nodes_.leader() != leader; },
                                       nodes_.world().now() + 5s));
  EXPECT_TRUE(machine.is_running());
  expect_agreement();
}

TEST_F(SnapshotTest, ANodeThatLostItsDiskIsALearnerAndThenAVoterAgain) {
  write(20);
  for (std::size_t number = 1; number <= 3; ++number) compact(number);
  const std::size_t leader = nodes_.elect();
  const std::size_t victim = leader == 1 ? 2 : 1;
  sim::Machine& machine = nodes_.cluster().machine(victim);
  const auto before = core(leader).configuration().members.at(NodeId(victim)).incarnation;
  machine.kill();
  machine.disk().wipe();
  machine.restart();
  bool was_learner = false;
  EXPECT_TRUE(nodes_.world().run_until(
      [&] {
        if (nodes_.leader() == 0) return false;
        const auto& member = core(nodes_.leader()).configuration().members.at(NodeId(victim));
        was_learner = was_learner || !member.is_voter;
        return was_learner && member.is_voter && member.incarnation != before;
      },
      nodes_.world().now() + 10s));
  write(5);
  expect_agreement();
}

// A follower that hears nothing from its peers, and gets their snapshot and entries from the test.
class HandFedTest : public SnapshotTest {
 protected:
  HandFedTest() {
    write(5);
    nodes_.run_for(100ms);
    for (const std::size_t other : {leader_, 1 + follower_ % 3})
      nodes_.world().network().hold(nodes_.cluster().machine(other), machine());
    write(20);
    snapshot_ = nodes_.on(leader_, [](Node& node) {
      const auto snapshot = *node.state().open_snapshot(kFirst);
      const raft::StateLabel label = snapshot->label();
      const raft::Raft& core = node.raft().core(kFirst);
      return raft::InstallSnapshot{core.current_term(),
                                   {1, label.index, label.term},
                                   core.configuration(),
                                   *snapshot->read(0),
                                   {}};
    });
    CHECK(snapshot_.chunk.is_last);
  }

  sim::Machine& machine() { return nodes_.cluster().machine(follower_); }
  Node& follower() { return *nodes_.cluster().node(follower_); }
  const raft::Raft& leader() { return nodes_.cluster().node(leader_)->raft().core(kFirst); }
  bool has_reached(const char* mark) { return machine().marks().counts().contains(mark); }

  void feed(const raft::Message& message) {
    nodes_.begin_on(follower_, [this, message](Node& node) {
      node.raft().receive(NodeId(leader_), leader().incarnation(), kFirst, message);
    });
  }
  void expect_to_catch_up() {
    nodes_.world().network().heal_all();
    write(1);
    nodes_.run_for(2s);
    EXPECT_EQ(follower().state().digest(kFirst),
              nodes_.cluster().node(nodes_.leader())->state().digest(kFirst));
  }

  const std::size_t leader_ = nodes_.elect();
  const std::size_t follower_ = 1 + leader_ % 3;
  raft::InstallSnapshot snapshot_;
};

TEST_F(HandFedTest, ASnapshotThatFailsItsChecksumLeavesTheStateAsItWas) {
  const raft::LogIndex before = follower().state().applied_index(kFirst);
  raft::InstallSnapshot altered = snapshot_;
  altered.chunk.data[altered.chunk.data.find(Bytes(100, 'x'))] = 'y';
  feed(altered);
  nodes_.run_for(50ms);
  EXPECT_TRUE(has_reached("kv: a snapshot that fails its checksum"));
  EXPECT_EQ(follower().state().applied_index(kFirst), before);
  feed(snapshot_);
  nodes_.run_for(50ms);
  EXPECT_EQ(follower().raft().last_applied(kFirst), snapshot_.id.index);
  expect_to_catch_up();
}

// The state is the snapshot's already, so the node cannot go on from its old log.
TEST_F(HandFedTest, AnInstalledSnapshotWaitsForTheSpaceToBecomeDurable) {
  // A reader keeps the -wal file from beginning anew, so each transaction needs more space.
  nodes_.begin_on(follower_, [this](Node& node) {
    const auto reader = node.state().open_snapshot(kFirst);
    machine().scheduler().sleep_for(400ms);
  });
  nodes_.run_for(10ms);
  const raft::LogIndex before = follower().raft().last_applied(kFirst);
  sim::SimDisk& disk = machine().disk();
  disk.watch_accesses([&](sim::DiskOperation, const std::string&) {
    if (follower().state().applied_index(kFirst) == snapshot_.id.index) disk.leave_free(0);
  });
  feed(snapshot_);
  nodes_.run_for(300ms);
  EXPECT_EQ(follower().state().applied_index(kFirst), snapshot_.id.index);
  EXPECT_EQ(follower().raft().last_applied(kFirst), before);
  disk.watch_accesses({});
  disk.heal();
  nodes_.run_for(200ms);
  ASSERT_EQ(follower().raft().last_applied(kFirst), snapshot_.id.index);
  machine().crash();
  machine().restart();
  ASSERT_TRUE(nodes_.world().run_until([&] { return nodes_.cluster().node(follower_) != nullptr; },
                                       nodes_.world().now() + 5s));
  EXPECT_EQ(follower().state().applied_index(kFirst), snapshot_.id.index);
  expect_to_catch_up();
}

TEST_F(HandFedTest, ASnapshotWaitsForEntriesThatArriveDuringItsInstallation) {
  const raft::Raft& own = follower().raft().core(kFirst);
  const raft::AppendEntries missed{
      snapshot_.term,
      own.last_log_index(),
      own.last_log_term(),
      leader().log().slice(own.last_log_index().next(), snapshot_.id.index, SIZE_MAX),
      {},
      {}};
  machine().disk().slow_down(1ms);
  feed(snapshot_);
  ASSERT_TRUE(nodes_.world().run_until(
      [&] { return follower().state().applied_index(kFirst) == snapshot_.id.index; },
      nodes_.world().now() + 1s));
  // Only the syncs of the log are slow.
  machine().disk().watch_accesses([this](sim::DiskOperation, const std::string& path) {
    if (!path.starts_with("wal/")) return;
    machine().disk().slow_down(200ms);
    nodes_.world().at(nodes_.world().now(), [this] { machine().disk().slow_down(1ms); });
  });
  feed(missed);
  nodes_.run_for(500ms);
  EXPECT_TRUE(has_reached("raft: snapshot waited for the log"));
  EXPECT_EQ(follower().raft().last_applied(kFirst), snapshot_.id.index);
  machine().disk().watch_accesses({});
  machine().disk().heal();
  expect_to_catch_up();
}

}  // namespace
}  // namespace keelson
