// The guards of a forced recovery that need an order of events which storms seldom have.
#include <gtest/gtest.h>

#include "core/kv/rows.h"
#include "core/kv/spread.h"
#include "core/recovery/recovery.h"
#include "sim/disk/sim_disk.h"
#include "tests/core/node/world_of_nodes.h"

namespace keelson {
namespace {

using namespace std::chrono_literals;

// Every peer is connected, and gives the same answer to every call.
struct PlayedPeers : raft::MessageSender, kv::PeerCaller {
  void send(NodeId to, GroupId, const raft::Message& message) override { sent[to] = message; }
  void set_peer(NodeId, const Address&) override {}
  void forget_peer(NodeId) override {}
  std::optional<std::uint32_t> version_of(NodeId) const override { return 1; }
  Result<Bytes> call(NodeId, BytesView, Deadline) override { return answer; }

  Result<Bytes> answer = Error{ErrorCode::connection_lost, "lost"};
  std::map<NodeId, raft::Message> sent;
};

// n1 leads both groups.
class ForcedRecoveryTest : public testing::Test {
 protected:
  static constexpr GroupId kFirst{0}, kSecond{1};
  static constexpr raft::Epoch kEpoch{1025};

  ForcedRecoveryTest() {
    nodes_.run_for(1500ms);
    CHECK(nodes_.elect(kFirst) == 1 && nodes_.elect(kSecond) == 1);
  }

  static NodeConfig config() {
    NodeConfig config = scenarios::scenario_config(3, 2);
    config.balance_interval = {};
    return config;
  }
  sim::Machine& machine(std::size_t number) { return nodes_.cluster().machine(number); }
  Node& first() { return *nodes_.cluster().node(1); }
  Deadline soon() { return Deadline::in(machine(1).clock(), 2s); }

  void lose_the_others(Duration ago = 1s) {
    machine(2).kill();
    machine(3).kill();
    nodes_.run_for(ago);
  }
  void remove(GroupId group, std::uint64_t node) {
    ASSERT_TRUE(nodes_.on(1, [&](Node& at) {
      return at.raft().change_configuration(group, raft::Remove{NodeId(node)},
                                            at.raft().core(group).configuration().index, soon());
    }));
  }
  // Returns the error, or an empty text.
  std::string recover(const std::set<GroupId>& groups,
                      const std::set<NodeId>& lost = {NodeId(2), NodeId(3)}) {
    const auto done =
        nodes_.on(1, [&](Node& at) { return at.recovery().recover(groups, lost, soon()); });
    return done ? "" : done.error().message;
  }
  std::map<NodeId, recovery::NodeReport> reports() {
    return nodes_.on(1, [&](Node& at) { return at.recovery().survey(soon()).reports(); });
  }
  kv::ShardMap map_by(const std::map<NodeId, recovery::NodeReport>& altered) {
    recovery::Survey survey;
    for (const auto& [id, report] : altered) survey.add(report);
    return *nodes_.on(1, [&](Node& at) { return at.recovery().shard_map(survey, soon()); });
  }
  // Returns a key in the group's shard.
  Bytes key_in(GroupId group, const Bytes& name) {
    return first().coordinator().shards().shards().at(group.value).from + "\1" + name;
  }
  void put(const Bytes& key) {
    ASSERT_TRUE(nodes_.on(1, [&](Node& at) {
      return at.coordinator().execute({.mutations = {{key, "x"}}}, soon());
    }));
  }
  void command(GroupId group, const kv::Command& step) {
    const auto result = nodes_.on(1, [&](Node& at) {
      return at.coordinator().client().command(group, step, at.coordinator().now(), soon());
    });
    ASSERT_TRUE(result && result->status == kv::CommandResult::Status::done);
  }
  void begin_to_move_first_shard() {
    ASSERT_TRUE(nodes_.on(1, [&](Node& at) {
      kv::ShardDirectory& shards = at.coordinator().shard_directory();
      return shards.change(kv::MoveShard{"", kSecond}, shards.map().version(), soon());
    }));
  }
  bool eventually(const std::function<bool()>& is_so) {
    return nodes_.world().run_until(is_so, nodes_.world().now() + 10s);
  }
  bool move_ends() {
    return eventually([&] { return !first().coordinator().shards().move(); });
  }
  // Makes the group look as if it had missed the end of the move that brought its shard.
  void tear_shard_of(GroupId group) {
    const kv::ShardMap& map = first().coordinator().shards();
    command(group, kv::ReceiveRows{map.version(), map.range_of(key_in(group, "")), {}});
  }
  // Only a pass that was asked for expects a torn shard. REQUIRES: it runs on n1.
  bool is_repair_asked_for() {
    const auto order = first().recovery().repairs().read_order(soon());
    EXPECT_TRUE(order);
    return order && order->request;
  }
  // Gives n1 a second Recovery for 30 ms, whose peers are played.
  void with_played_peers(const std::function<void(recovery::Recovery&)>& body) {
    machine(1).spawn("test", [&](Env& env) {
      recovery::Recovery played(env, {NodeId(1), {}, {}, 250ms}, first().raft(), peers_,
                                first().state(), first().coordinator(), peers_);
      played.epochs().start(250ms);
      body(played);
      env.scheduler.sleep_for(20ms);
      played.epochs().stop();
    });
    nodes_.run_for(30ms);
  }

  PlayedPeers peers_;
  WorldOfNodes nodes_{config()};
};

// n3 may know of a recovery.
TEST_F(ForcedRecoveryTest, ARestartedMajorityElectsAtOnceOnlyIfEveryPeerHasAnswered) {
  lose_the_others(0s);
  machine(1).kill();
  machine(2).restart();
  machine(1).restart();
  nodes_.run_for(150ms);
  const auto connect = [](recovery::Recovery& played) {
    for (const std::uint64_t peer : {2, 3}) played.epochs().on_connected(NodeId(peer));
  };
  with_played_peers(connect);
  EXPECT_EQ(nodes_.leader(), 0U);
  peers_.answer = Bytes();
  with_played_peers(connect);
  EXPECT_EQ(nodes_.leader(), 1U);
}

TEST_F(ForcedRecoveryTest, TheNewsOfAnEpochTellsOnlyOutsidersOfARemoval) {
  remove(kSecond, 3);
  with_played_peers([](recovery::Recovery& played) { played.epochs().enter(kSecond, kEpoch); });
  EXPECT_EQ(std::get<raft::RequestVoteReply>(peers_.sent.at(NodeId(2))).removed_by.value, 0U);
  EXPECT_GT(std::get<raft::RequestVoteReply>(peers_.sent.at(NodeId(3))).removed_by.value, 0U);
}

TEST_F(ForcedRecoveryTest, ARefusalIsNoReport) {
  peers_.answer = encode(recovery::Reply{.report = reports().at(NodeId(2)), .refusal = "no"});
  with_played_peers(
      [&](recovery::Recovery& played) { EXPECT_EQ(played.survey(soon()).reports().size(), 1U); });
}

TEST_F(ForcedRecoveryTest, ASealWaitsUntilTheWholeLogIsApplied) {
  lose_the_others(0s);
  EXPECT_TRUE(nodes_.on(1, [&](Node& at) {
    raft::RaftNode& raft = at.raft();
    EXPECT_FALSE(raft.change_configuration(kSecond, raft::Demote{NodeId(2)}, {}, soon()));
    EXPECT_LT(raft.last_applied(kSecond), raft.core(kSecond).last_log_index());
    raft.enter_epoch(kSecond, kEpoch);
    return raft.seal(kSecond, soon()) &&
           raft.last_applied(kSecond) == raft.core(kSecond).last_log_index();
  }));
}

TEST_F(ForcedRecoveryTest, ASealedLogKeepsTheEntriesThatNoMajorityHas) {
  lose_the_others(0s);
  EXPECT_TRUE(nodes_.on(1, [&](Node& at) {
    raft::RaftNode& raft = at.raft();
    EXPECT_FALSE(raft.change_configuration(kSecond, raft::Demote{NodeId(2)}, {}, soon()));
    const raft::LogIndex committed = raft.core(kSecond).commit_index();
    raft.enter_epoch(kSecond, kEpoch);
    for (int attempt = 0; attempt < 2; ++attempt) {
      EXPECT_TRUE(raft.seal(kSecond, soon()) && raft.compact_now());
      EXPECT_EQ(raft.core(kSecond).log_start().index, committed);
    }
    return raft.last_applied(kSecond) > committed;
  }));
}

TEST_F(ForcedRecoveryTest, AReplicaOutsideTheEpochIsNeitherSealedNorBegunAnew) {
  EXPECT_FALSE(nodes_.on(1, [&](Node& at) {
    (void)at.raft().seal(kSecond, soon());
    return at.raft().refound(kSecond, kEpoch, {{NodeId(1), {}}}, {}, soon());
  }));
  EXPECT_EQ(nodes_.leader(kSecond), 1U);
}

TEST_F(ForcedRecoveryTest, AHealthyGroupIsRefusedAndARecoveredOneIsSkipped) {
  EXPECT_EQ(recover({kSecond}), "g1 has a majority: it needs no recovery");
  lose_the_others();
  EXPECT_EQ(recover({kFirst, kSecond}), "");
  EXPECT_EQ(recover({kFirst, kSecond}, {}), "");
}

TEST_F(ForcedRecoveryTest, EmptyMachinesGetTheirVotesOnlyAfterTheirData) {
  lose_the_others();
  for (const std::size_t number : {2, 3}) machine(number).disk().wipe();
  nodes_.cluster().start();
  nodes_.run_for(2s);
  ASSERT_EQ(recover({kFirst, kSecond}, {}), "");
  const raft::Raft& core = first().raft().core(kSecond);
  EXPECT_EQ(core.configuration().voters_count(), 1U);
  const recovery::ArrivingSnapshots& arrivals = nodes_.cluster().node(2)->recovery().arrivals();
  EXPECT_TRUE(nodes_.world().run_until([&] { return arrivals.received_bytes(kSecond) > 0; },
                                       nodes_.world().now() + 3s));
  nodes_.run_for(5s);
  EXPECT_EQ(core.configuration().voters_count(), 3U);
  EXPECT_EQ(arrivals.received_bytes(kSecond), 0U);
}

TEST_F(ForcedRecoveryTest, ANodeRunsOneAtATime) {
  lose_the_others();
  machine(1).disk().stick();
  nodes_.begin_on(1, [&](Node& at) {
    (void)at.recovery().recover({kFirst}, {NodeId(2), NodeId(3)}, soon());
  });
  nodes_.run_for(1ms);
  EXPECT_EQ(recover({kFirst}), "this node is running another recovery");
}

TEST_F(ForcedRecoveryTest, ItWritesNothingToALostGroupThatHasMirrors) {
  ASSERT_TRUE(nodes_.on(1, [&](Node& at) {
    const Bytes key = Bytes(kv::kMirrorRows) + kv::nth_spread(0) + kv::nth_spread(0) + "row";
    return at.coordinator().client().execute(kSecond, {.mutations = {{key, "x"}}}, soon());
  }));
  lose_the_others();
  EXPECT_EQ(recover({kFirst, kSecond}), "");
}

// Only the lost group can decide the lock, so the removal must wait for the new epoch.
TEST_F(ForcedRecoveryTest, AMirrorThatALostTransactionHasLockedGoesAfterTheRecovery) {
  remove(kFirst, 2);
  remove(kFirst, 3);
  std::size_t home = 0;
  while (first().coordinator().group_of(kv::nth_spread(home) + "row") != kSecond) ++home;
  const Bytes row = kv::nth_spread(home) + "row";
  const Bytes key = Bytes(kv::kMirrorRows) + packed(kFirst) + Bytes(17, '\0') + row;
  ASSERT_TRUE(nodes_.on(1, [&](Node& at) {
    return at.coordinator().client().execute(kFirst, {.mutations = {{key, "x"}}}, soon());
  }));
  lose_the_others();
  const auto locked = nodes_.on(1, [&](Node& at) {
    const kv::Timestamp now = at.coordinator().now();
    const kv::Prepare prepare{Bytes(16, 't'), kSecond, {}, now, 1s, {}, {{key, "y"}}};
    return at.coordinator().client().command(kFirst, prepare, now, soon());
  });
  ASSERT_TRUE(locked && locked->status == kv::CommandResult::Status::done);
  nodes_.run_for(2s);
  ASSERT_EQ(recover({kSecond}), "");
  EXPECT_TRUE(
      nodes_.on(1, [&](Node& at) { return at.state().scan(kFirst, key, key + '\0', 1)->empty(); }));
}

TEST_F(ForcedRecoveryTest, AGroupThatIsRecoveredAloneTakesPartInTheNextMove) {
  remove(kFirst, 2);
  remove(kFirst, 3);
  lose_the_others();
  ASSERT_EQ(recover({kSecond}), "");
  EXPECT_LE(first().state().memory(kSecond).ownership.newest_move(),
            first().coordinator().shards().version());
}

TEST_F(ForcedRecoveryTest, ARecoveredGroupRefusesACommandForItsEarlierEpoch) {
  const auto is_taken = [&](raft::Epoch known) {
    const kv::CommandRequest command{.entry = kv::encode_command(kv::Forget{"t"}),
                                     .at_least = {},
                                     .before_term = raft::first_term_of(known.next())};
    const Bytes request =
        to_bytes(kv::ForwardRequest{.group = kSecond, .remaining = 1s, .work = command});
    const Bytes reply =
        nodes_.on(1, [&](Node& at) { return at.coordinator().client().serve_forwarded(request); });
    return kv::forward_reply_from_bytes(reply)->result.has_value();
  };
  EXPECT_TRUE(is_taken(raft::Epoch()));
  lose_the_others();
  ASSERT_EQ(recover({kFirst, kSecond}), "");
  nodes_.run_for(1s);
  EXPECT_FALSE(is_taken(raft::Epoch()));
  EXPECT_TRUE(is_taken(raft::epoch_of(first().raft().core(kSecond).current_term())));
}

TEST_F(ForcedRecoveryTest, AReplicaThatHasDeletedItsStateHasNoData) {
  remove(kSecond, 3);
  nodes_.run_for(2s);
  const recovery::Replica left = reports().at(NodeId(3)).replicas.at(1);
  EXPECT_GT(left.last_index.value, 0U);
  EXPECT_FALSE(left.has_data);
}

TEST_F(ForcedRecoveryTest, AHealthyDefaultGroupIsAskedForTheMap) {
  auto outdated = reports();
  for (auto& [id, report] : outdated) report.shards = {};
  EXPECT_TRUE(map_by(outdated) == first().coordinator().shards());
}

// A follower may have the same log, and not have applied it.
TEST_F(ForcedRecoveryTest, AHealthyGroupsLeaderTellsWhichRangesItHas) {
  auto altered = reports();
  for (auto& [id, report] : altered) {
    report.replicas[0].may_stand = report.replicas[0].is_leader = false;
    report.replicas[1].is_leader = id == NodeId(3);
  }
  const kv::ShardMap& map = first().coordinator().shards();
  kv::Ownership& ownership = altered.at(NodeId(3)).replicas[1].ownership;
  ASSERT_TRUE(ownership.fence(map.version() + 1, map.range_of(map.shards().back().from)));
  EXPECT_TRUE(map_by(altered).move().has_value());
}

// The survivors' map is older than the move, and only one of its two groups has a record of it.
TEST_F(ForcedRecoveryTest, ARepairedMapFollowsAMoveThatOnlyOneGroupRemembers) {
  const Bytes key = key_in(kFirst, "row");
  put(key);
  const auto before = reports();
  begin_to_move_first_shard();
  ASSERT_TRUE(move_ends());
  nodes_.run_for(200ms);
  for (const GroupId forgetful : {kFirst, kSecond}) {
    SCOPED_TRACE(to_string(forgetful));
    auto altered = reports();
    for (auto& [id, report] : altered) {
      report.shards = before.at(id).shards;
      report.replicas[0].may_stand = report.replicas[0].is_leader = false;
      report.replicas[forgetful.value] = {.group = forgetful};
    }
    EXPECT_EQ(map_by(altered).group_of(key), kSecond);
  }
}

// A lock holds the mover up between its copy and the handover. The news of an epoch would restart
// the mover, so the test begins the target's epoch itself.
TEST_F(ForcedRecoveryTest, AShardIsCopiedAgainIfItsTargetHasLostAllItsRows) {
  remove(kFirst, 2);
  remove(kFirst, 3);
  remove(kSecond, 1);
  nodes_.run_for(2s);
  const Bytes key = key_in(kFirst, "row");
  put(key);
  const Bytes id(16, 't');
  const kv::Timestamp now = first().coordinator().now();
  command(kFirst, kv::Prepare{id, kFirst, {kFirst}, now, 1min, {}, {{key + "locked", "y"}}});
  begin_to_move_first_shard();
  const kv::ShardMover& mover = first().coordinator().shard_mover();
  ASSERT_TRUE(eventually([&] { return mover.obstacle(kFirst).contains("lock"); }));
  lose_the_others();
  ASSERT_TRUE(nodes_.on(1, [&](Node& at) {
    const kv::Command reset =
        kv::ResetGroup{kSecond, encode(at.coordinator().shards()), at.coordinator().now()};
    const raft::Member self{.incarnation = at.raft().core(kSecond).incarnation(), .is_voter = true};
    at.raft().enter_epoch(kSecond, kEpoch);
    return at.raft().seal(kSecond, soon()) &&
           at.raft().refound(kSecond, kEpoch, {{NodeId(1), self}}, {kv::encode_command(reset)},
                             soon());
  }));
  command(kFirst, kv::Finish{id, {}});
  EXPECT_TRUE(eventually([&] { return mover.obstacle(kFirst).contains("has lost the shard"); }));
  ASSERT_TRUE(move_ends());
  EXPECT_EQ(first().coordinator().group_of(key), kSecond);
  const auto values = nodes_.on(1, [&](Node& at) { return at.coordinator().get({key}, soon()); });
  EXPECT_TRUE(values && values->front());
}

class TornShardTest : public ForcedRecoveryTest,
                      public testing::WithParamInterface<std::optional<std::uint64_t>> {};

TEST_P(TornShardTest, ARecoveryAsksForItsRepair) {
  if (const auto torn = GetParam()) tear_shard_of(GroupId(*torn));
  lose_the_others();
  const bool is_asked_for = nodes_.on(1, [&](Node& at) {
    EXPECT_TRUE(at.recovery().recover({kFirst, kSecond}, {NodeId(2), NodeId(3)}, soon()));
    return is_repair_asked_for();
  });
  EXPECT_EQ(is_asked_for, GetParam().has_value());
}

INSTANTIATE_TEST_SUITE_P(InEachGroupAndNone, TornShardTest, testing::Values(0U, 1U, std::nullopt));

// The disk of n1 hangs while g0 begins its epoch with a torn shard. The order fails, but the epoch
// begins later, so a second order would leave g0 out.
class LateEpochTest : public ForcedRecoveryTest {
 protected:
  LateEpochTest() {
    tear_shard_of(kFirst);
    lose_the_others();
    const sim::TrueTime end_of_order = nodes_.world().now() + 2s;
    nodes_.begin_on(1, [this](Node& at) {
      has_failed_ = !at.recovery().recover({kFirst, kSecond}, {NodeId(2), NodeId(3)}, soon());
    });
    CHECK(eventually(
        [&] { return raft::epoch_of(first().state().label(kFirst).term) != raft::Epoch(); }));
    machine(1).disk().stick();
    nodes_.run_for(end_of_order + 100ms - nodes_.world().now());
  }

  bool has_failed_ = false;
};

TEST_F(LateEpochTest, TheFailedOrderStillAsksForTheRepair) {
  machine(1).disk().unstick();
  ASSERT_TRUE(eventually([&] { return has_failed_; }));
  EXPECT_TRUE(nodes_.on(1, [&](Node&) { return is_repair_asked_for(); }));
}

TEST_F(LateEpochTest, TheLogSaysIfItCannotAskForTheRepair) {
  std::string log;
  nodes_.world().trace().set_listener([&](const sim::TraceEvent& event) { log += to_line(event); });
  EXPECT_TRUE(eventually([&] { return has_failed_; }));
  nodes_.world().trace().set_listener({});
  EXPECT_TRUE(log.contains("could not ask for the repair of a partly moved shard")) << log;
}

}  // namespace
}  // namespace keelson
