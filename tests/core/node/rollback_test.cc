// Machines that start from older images of their disks.
#include <gtest/gtest.h>

#include <array>

#include "core/node/rollback.h"
#include "core/node/timeline.h"
#include "core/recovery/recovery.h"
#include "sim/disk/sim_disk.h"
#include "tests/core/node/world_of_nodes.h"
#include "tests/core/storage/one_machine.h"

namespace keelson {
namespace {

using namespace std::chrono_literals;

// n1 leads at first.
class ImagedCluster : public WorldOfNodes {
 public:
  ImagedCluster() { CHECK(elect() == 1); }

  sim::Machine& machine(std::size_t number) { return cluster().machine(number); }
  Node& node(std::size_t number) { return *cluster().node(number); }
  sim::DiskContent image_of(std::size_t number) { return machine(number).disk().visible_content(); }
  void start_from(std::size_t number, const sim::DiskContent& image) {
    machine(number).kill();
    machine(number).disk().fill(image);
    machine(number).restart();
  }
  bool write(std::size_t number) {
    return on(number, [&](Node& at) {
      const Deadline deadline = Deadline::in(machine(number).clock(), 3s);
      return at.coordinator().execute({.mutations = {{"key", "value"}}}, deadline).has_value();
    });
  }
  void expect_three_voters() {
    run_for(3s);
    EXPECT_EQ(node(elect()).raft().core(GroupId(0)).configuration().voters_count(), 3U);
    for (const std::size_t each : {1, 2, 3})
      EXPECT_TRUE(node(each).groups_before_rollback().empty());
  }
};

TEST(RollbackTest, OnePeerKeepsARestoredNodeFromCountingUntilAMajorityAdmitsIt) {
  using End = void (sim::Machine::*)();
  for (const auto [victim, witness, third] : {std::array{3, 1, 2}, {3, 2, 1}, {1, 2, 3}}) {
    for (const End end : {End(), End(&sim::Machine::kill), End(&sim::Machine::crash)}) {
      SCOPED_TRACE(testing::Message() << "n" << witness << " remembers n" << victim);
      ImagedCluster nodes;
      const sim::DiskContent image = nodes.image_of(victim);
      ASSERT_TRUE(nodes.write(1));
      nodes.run_for(600ms);
      nodes.machine(third).kill();
      if (end != nullptr) {
        (nodes.machine(witness).*end)();
        nodes.machine(witness).restart();
      }
      nodes.start_from(victim, image);
      nodes.run_for(1s);
      EXPECT_FALSE(nodes.write(witness));
      EXPECT_EQ(nodes.leader(), 0U);
      nodes.cluster().start();
      nodes.expect_three_voters();
      EXPECT_TRUE(nodes.node(victim).rollback().noticed_ms());
      EXPECT_FALSE(nodes.node(witness).rollback().noticed_ms());
      EXPECT_TRUE(nodes.node(witness).recovery().epochs().known().empty());
    }
  }
}

TEST(RollbackTest, OneLostAcknowledgementIsNoticedAndTheNodeRemembersThat) {
  ImagedCluster nodes;
  nodes.run_for(200ms);
  nodes.machine(2).kill();
  const sim::DiskContent image = nodes.image_of(3);
  ASSERT_TRUE(nodes.write(1));
  nodes.start_from(3, image);
  nodes.run_for(1s);
  nodes.machine(1).kill();
  nodes.machine(3).crash();
  for (const std::size_t each : {2, 3}) nodes.machine(each).restart();
  nodes.run_for(2s);
  EXPECT_EQ(nodes.leader(), 0U);
  EXPECT_TRUE(nodes.node(3).rollback().noticed_ms());
}

TEST(RollbackTest, TheSameImageIsNoticedEachTime) {
  ImagedCluster nodes;
  const sim::DiskContent image = nodes.image_of(3);
  ASSERT_TRUE(nodes.write(1));
  nodes.run_for(600ms);
  for (int time = 0; time < 2; ++time) {
    nodes.start_from(3, image);
    nodes.expect_three_voters();
    EXPECT_TRUE(nodes.node(3).rollback().noticed_ms());
  }
}

TEST(RollbackTest, ALogThatHasLostItsLastTermTakesItFromTheState) {
  ImagedCluster nodes;
  const sim::DiskContent earlier = nodes.image_of(3);
  nodes.start_from(1, nodes.image_of(1));
  nodes.run_for(1s);
  ASSERT_TRUE(nodes.write(nodes.elect()));
  nodes.run_for(200ms);
  ASSERT_TRUE(nodes.on(3, [](Node& at) { return at.state().make_durable(); }));
  const raft::Term term = nodes.node(3).state().label(GroupId(0)).term;
  ASSERT_GT(term, raft::Term(1));
  sim::DiskContent mixed = nodes.image_of(3);
  for (const auto& [path, bytes] : earlier.files) {
    if (path.starts_with("wal/") || path.ends_with(".outline")) mixed.files[path] = bytes;
  }
  // The peers are down, so that only the state can tell the term.
  for (const std::size_t peer : {1, 2}) nodes.machine(peer).kill();
  nodes.start_from(3, mixed);
  nodes.run_for(1s);
  ASSERT_NE(nodes.cluster().node(3), nullptr) << nodes.cluster().start_failure(3);
  EXPECT_TRUE(nodes.node(3).rollback().noticed_ms());
  EXPECT_EQ(nodes.node(3).raft().core(GroupId(0)).current_term(), term);
  nodes.cluster().start();
  nodes.expect_three_voters();
}

TEST(RollbackTest, ImagesOfThreeAgesServeByThemselves) {
  ImagedCluster nodes;
  std::vector<sim::DiskContent> images;
  for (const std::size_t each : {1, 2, 3}) {
    ASSERT_TRUE(nodes.write(1));
    nodes.run_for(600ms);
    images.push_back(nodes.image_of(each));
  }
  for (const std::size_t each : {1, 2, 3}) nodes.start_from(each, images[each - 1]);
  nodes.run_for(200ms);
  EXPECT_EQ(nodes.node(2).groups_before_rollback(), std::vector{GroupId(0)});
  nodes.expect_three_voters();
  EXPECT_TRUE(nodes.node(3).resumed_from_ms());
  EXPECT_TRUE(nodes.write(1));
}

TEST(PeerMarksTest, AMarkIsComparedWithTheLogOfItsRun) {
  OneMachine().run([](Env& env) {
    raft::PeerMarks marks(env, 10);
    marks.note_synced(20);
    const raft::RunId earlier(2);
    EXPECT_FALSE(marks.has_forgotten({earlier, 10}));
    EXPECT_TRUE(marks.has_forgotten({earlier, 11}));
    EXPECT_FALSE(marks.has_forgotten({marks.own().run, 20}));
    EXPECT_TRUE(marks.has_forgotten({marks.own().run, 21}));
  });
}

TEST(PeerMarksTest, NeitherALateMarkNorDamageChangesAStoredOne) {
  OneMachine machine;
  machine.run([](Env& env) {
    raft::PeerMarks marks(env, 0);
    ASSERT_TRUE(marks.start(1s, Deadline::never()));
    for (const std::uint64_t synced : {7, 5}) marks.note_peer(Incarnation(1), {{}, synced});
    marks.stop(Deadline::never());
  });
  const Bytes file = machine.disk().read_visible(raft::PeerMarks::kPath).value_or("");
  EXPECT_EQ(raft::PeerMarks::decode(file)[Incarnation(1)].synced, 7U);
  for (std::size_t at = 0; at < file.size(); ++at) {
    Bytes damaged = file;
    damaged[at] ^= 8;
    EXPECT_TRUE(raft::PeerMarks::decode(damaged).empty()) << at;
  }
}

TEST(PeerMarksTest, AnUnreadableSectorCostsTheMarksOnlyOnce) {
  OneMachine machine;
  const auto recall_and_note = [&](std::uint64_t synced) {
    std::uint64_t recalled = 0;
    machine.run([&](Env& env) {
      raft::PeerMarks marks(env, 0);
      ASSERT_TRUE(marks.start(1s, Deadline::never()));
      recalled = marks.recall(Incarnation(1)).synced;
      marks.note_peer(Incarnation(1), {{}, synced});
      marks.stop(Deadline::never());
      EXPECT_TRUE(env.disk.sync_directory("", Deadline::never()));
    });
    return recalled;
  };
  recall_and_note(5);
  ASSERT_TRUE(
      machine.disk().harm_at(sim::HarmKind::unreadable_sector, raft::PeerMarks::kPath, 0, 64));
  EXPECT_EQ(recall_and_note(6), 0U);
  EXPECT_EQ(recall_and_note(7), 6U);
}

// Each function starts an owner of its file, and returns whether that knew the fact which it
// stores.
Result<bool> knows_mark(Env& env) {
  raft::PeerMarks marks(env, 0);
  TRY(marks.start(1s, Deadline::never()));
  const bool is_known = marks.recall(Incarnation(1)).synced == 5;
  marks.note_peer(Incarnation(1), {{}, 5});
  marks.stop(Deadline::never());
  TRY(env.disk.sync_directory("", Deadline::never()));
  return is_known;
}

Result<bool> knows_hold(Env& env) {
  Timeline timeline(env);
  TRY(timeline.open(Deadline::never()));
  const bool is_new = timeline.hold(
      {NodeId(2), Incarnation(2), raft::Epoch(1), {GroupId(0)}, {}, /*is_first_hand=*/true});
  env.scheduler.sleep_for(500ms);  // It stores the hold meanwhile.
  timeline.stop();
  return !is_new;
}

Result<bool> knows_rollback(Env& env) {
  Rollback rollback(env);
  TRY(rollback.open(Deadline::never()));
  const storage::Identity identity{.cluster_id = "test", .node_id = NodeId(1)};
  TRY(rollback.renew_at_start({ErrorCode::corrupt, "its end is lost"}, identity));
  return rollback.noticed_ms().has_value();
}

TEST(PassingReadErrorTest, CostsNoFactThatTheNodeHasStored) {
  for (const auto& [path, knows] : {std::pair("MARKS", &knows_mark),
                                    {"TIMELINE", &knows_hold},
                                    {"ROLLBACK", &knows_rollback}}) {
    for (const std::uint32_t errors : {1, 2, 4}) {
      SCOPED_TRACE(testing::Message() << path << ", " << errors << " errors");
      OneMachine machine;
      Result<bool> known = false;
      const auto start = [&] { machine.run([&](Env& env) { known = knows(env); }); };
      start();
      ASSERT_TRUE(known && !*known);
      machine.disk().fail_next(sim::DiskOperation::read, errors, path);
      start();
      if (errors == 4) {
        ASSERT_FALSE(known);
        EXPECT_EQ(known.error().code, ErrorCode::io_error);
        start();
      }
      EXPECT_TRUE(known && *known);
    }
  }
}

}  // namespace
}  // namespace keelson
