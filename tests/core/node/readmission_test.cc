// A member is without its state, after a removal or a loss, between whole nodes.
#include <gtest/gtest.h>

#include "sim/disk/sim_disk.h"
#include "tests/core/node/world_of_nodes.h"

namespace keelson {
namespace {

using namespace std::chrono_literals;

// n1 leads, and n3 comes and goes.
class ReadmissionTest : public testing::Test {
 protected:
  static constexpr NodeId kLeader{1}, kOther{2}, kReturning{3};

  ReadmissionTest() {
    CHECK(nodes_.elect() == 1 && write("first", 1));
    disk_ = core(1).configuration().find(kReturning)->incarnation;
  }

  static NodeConfig config() {
    NodeConfig config = scenarios::scenario_config(3, 1);
    config.snapshot_chunk_bytes = 16 << 10;
    return config;
  }
  sim::Machine& machine(std::size_t number) { return nodes_.cluster().machine(number); }
  Node& node(std::size_t number) { return *nodes_.cluster().node(number); }
  const raft::Raft& core(std::size_t number) { return node(number).raft().core({}); }
  Deadline within(Duration span) { return Deadline::in(machine(1).clock(), span); }

  bool write(const Bytes& key, std::size_t bytes) {
    return nodes_.on(1, [&](Node& at) {
      const kv::Batch batch{.mutations = {{key, Bytes(bytes, 'x')}}};
      return at.coordinator().execute(batch, within(1s)).has_value();
    });
  }
  Result<raft::LogIndex> change(const raft::ConfigurationChange& what) {
    return nodes_.on(1, [&](Node& at) {
      return at.raft().change_configuration({}, what, core(1).configuration().index, within(150ms));
    });
  }
  void remove() {
    ASSERT_TRUE(change(raft::Remove{kReturning}));
    nodes_.run_for(1s);
    ASSERT_TRUE(core(3).needs_snapshot());
  }
  void save_state(std::size_t number) {
    ASSERT_TRUE(nodes_.on(number, [](Node& at) { return at.raft().compact_now().has_value(); }));
  }
  // A snapshot for n3 will take four seconds.
  void write_much_for_a_slow_link() {
    for (int i = 0; i < 32; ++i) ASSERT_TRUE(write(std::to_string(i), 32 << 10));
    nodes_.run_for(200ms);
    nodes_.world().network().set_conditions(machine(1), machine(3), {.bytes_per_second = 1 << 18});
  }
  void crash_and_lose_state() {
    save_state(3);
    machine(3).crash();
    auto content = machine(3).disk().visible_content();
    std::erase_if(content.files, [](const auto& file) { return file.first.starts_with("state/"); });
    machine(3).disk().fill(content);
  }
  // The learner n3 loses its state just before it gets a vote. The only voter then restarts with a
  // state from before the start of n3's log.
  void expect_to_survive(const raft::ConfigurationChange& promotion) {
    ASSERT_TRUE(change(raft::Remove{kOther}) && change(raft::Demote{kReturning}));
    write_much_for_a_slow_link();
    save_state(1);
    ASSERT_TRUE(write("unsaved", 1));
    nodes_.run_for(100ms);
    crash_and_lose_state();
    ASSERT_FALSE(change(promotion));
    ASSERT_TRUE(core(1).configuration().is_voter(kReturning));
    machine(3).restart();
    for (int entry = 0; entry < 2; ++entry) {  // A joint change takes two.
      machine(1).crash();
      machine(1).restart();
      nodes_.run_for(1s);
    }
    nodes_.run_for(20s);
    EXPECT_FALSE(core(3).needs_snapshot());
    EXPECT_TRUE(write("last", 1));
  }
  void set_cut(bool is_cut) {
    sim::SimNetwork& network = nodes_.world().network();
    is_cut ? network.isolate(machine(3)) : network.heal_all();
    nodes_.run_for(2s);
  }

  WorldOfNodes nodes_{config()};
  Incarnation disk_;
};

TEST_F(ReadmissionTest, ALearnerHasNotCaughtUpBeforeItHasItsSnapshot) {
  write_much_for_a_slow_link();
  remove();
  ASSERT_TRUE(change(raft::AddLearner{kReturning, {}, disk_}));
  nodes_.run_for(500ms);
  EXPECT_EQ(core(1).match_indexes().at(kReturning).value, 0U);
  EXPECT_FALSE(change(raft::Replace{kOther, kReturning}));
  EXPECT_FALSE(change(raft::Promote{kReturning}));
  EXPECT_TRUE(write("meanwhile", 1));
  nodes_.run_for(10s);
  EXPECT_TRUE(change(raft::Promote{kReturning}));
}

TEST_F(ReadmissionTest, TheOnlyVoterKeepsTheLastCopy) {
  expect_to_survive(raft::Replace{kLeader, kReturning});
}

TEST_F(ReadmissionTest, ARestartedLeaderSendsASnapshotToTheVoterThatItNeedsForAnyCommit) {
  expect_to_survive(raft::Promote{kReturning});
}

TEST_F(ReadmissionTest, ASnapshotFromBeforeTheAdmissionIsKept) {
  remove();
  machine(2).disk().stick();  // The admission is not committed, so no snapshot has it.
  EXPECT_FALSE(change(raft::AddLearner{kReturning, {}, disk_}));
  EXPECT_FALSE(core(3).needs_snapshot());
  EXPECT_EQ(node(3).raft().snapshot_counts().installed, 1U);
}

TEST_F(ReadmissionTest, ARemovalDeletesNoSnapshotThatTheCoreReliesOn) {
  nodes_.run_for(1s);
  set_cut(true);
  ASSERT_TRUE(write("missed", 1));
  save_state(1);
  machine(3).disk().stick();  // The snapshot arrives, and its installation hangs.
  set_cut(false);
  set_cut(true);
  nodes_.begin_on(3, [](Node& at) { at.raft().note_removal({}, raft::LogIndex(99)); });
  nodes_.run_for(10ms);
  raft::AppendEntries heartbeat;  // It is a member again.
  heartbeat.term = core(1).current_term();
  nodes_.begin_on(3, [&](Node& at) { at.raft().receive(kLeader, {}, {}, heartbeat); });
  nodes_.run_for(10ms);
  machine(3).disk().unstick();
  nodes_.run_for(1s);
  EXPECT_EQ(node(3).raft().snapshot_counts().installed, 1U);
  EXPECT_FALSE(core(3).needs_snapshot());
  EXPECT_EQ(node(3).state().label({}).index, node(3).raft().last_applied({}));
}

TEST_F(ReadmissionTest, ALeaderThatCrashesAsItsRemovalIsCommittedDeletesItsStateLater) {
  nodes_.begin_on(1, [](Node& at) {
    (void)at.raft().change_configuration({}, raft::Remove{kLeader}, {}, Deadline::never());
  });
  ASSERT_TRUE(
      nodes_.world().run_until([this] { return core(1).is_removed(); }, nodes_.world().now() + 1s));
  nodes_.world().network().isolate(machine(1));
  nodes_.run_for(20ms);
  save_state(1);
  ASSERT_FALSE(core(1).needs_snapshot());
  machine(1).crash();
  machine(1).restart();
  set_cut(false);
  nodes_.run_for(5s);
  EXPECT_EQ(node(1).state().label({}).index.value, 0U);
}

TEST_F(ReadmissionTest, AVoterThatCannotStandLearnsOfItsRemovalFromTheNextLeader) {
  write_much_for_a_slow_link();
  nodes_.run_for(5s);
  crash_and_lose_state();
  machine(3).restart();
  nodes_.run_for(1s);
  ASSERT_TRUE(core(3).needs_snapshot() && core(3).leader() == kLeader);
  machine(3).pause();
  nodes_.run_for(10s);
  ASSERT_TRUE(change(raft::Remove{kReturning}));
  ASSERT_TRUE(nodes_.on(1, [&](Node& at) {
    return at.raft().transfer_leadership({}, kOther, within(1s)).has_value();
  }));
  nodes_.run_for(10s);
  machine(3).resume();
  nodes_.run_for(10s);
  EXPECT_TRUE(core(3).is_removed());
}

TEST_F(ReadmissionTest, TheOnlyVoterSendsNoSnapshotInATermThatItHasNotStored) {
  write_much_for_a_slow_link();
  remove();
  ASSERT_TRUE(change(raft::Remove{kOther}) && change(raft::AddLearner{kReturning, {}, disk_}));
  nodes_.run_for(500ms);
  ASSERT_TRUE(core(3).needs_snapshot());
  // A request for a vote ends its term in the midst of the snapshot.
  const raft::RequestVote request{.term = core(1).current_term().next(),
                                  .last_log_index = {},
                                  .last_log_term = {},
                                  .leadership_transfer = true};
  nodes_.begin_on(1, [&](Node& at) { at.raft().receive(kReturning, disk_, {}, request); });
  nodes_.run_for(100ms);
  ASSERT_EQ(nodes_.leader(), 0U);
  machine(1).disk().stick();
  ASSERT_TRUE(
      nodes_.world().run_until([this] { return nodes_.leader() == 1; }, nodes_.world().now() + 2s));
  const raft::Term unstored = core(1).current_term();
  nodes_.run_for(200ms);
  EXPECT_LT(core(3).current_term().value, unstored.value);
  machine(1).disk().unstick();
  nodes_.run_for(10s);
  EXPECT_FALSE(core(3).needs_snapshot());
}

}  // namespace
}  // namespace keelson
