// Damage on several nodes at once, where what is left must be put together.
#include "admin/backup/go_on_alone.h"
#include "core/kv/lost_value.h"
#include "core/placement/placement.h"
#include "core/recovery/consent.h"
#include "core/recovery/gap_guard.h"
#include "core/recovery/recovery.h"
#include "core/repair/value_repair.h"
#include "core/s3/store/bucket_keys.h"
#include "core/state/state_damage.h"
#include "tests/core/node/damage_fixture.h"

namespace keelson::scenarios {
namespace {

using namespace std::chrono_literals;
using testing::HasSubstr;

constexpr const char* kStateFile = DamageBench::kDatabase;

void erase_page_with(DamageBench& bench, std::size_t node, BytesView bytes) {
  bench.erase(node, kStateFile, bench.page_with(node, bytes), DamageBench::kPage);
}

void erase_in_log(DamageBench& bench, std::size_t node, const std::string& object) {
  const auto [path, offset] = bench.place_of(node, object, "wal/0");
  bench.erase(node, path, offset - 150, 300);
}

// The bucket's record gets a page that later writes leave alone.
void fill_state(DamageBench& bench) {
  bench.put_many("small", 60, 400);
  bench.settle();
}

// Sends one step of a transaction to the group, as a coordinator does.
void send_step(DamageBench& bench, kv::Command step) {
  bench.cluster.on(1, [&](Env& env, Node& node) {
    const kv::Timestamp now = node.coordinator().now();
    if (auto* const prepare = std::get_if<kv::Prepare>(&step)) prepare->begun = now;
    EXPECT_TRUE(
        node.coordinator().client().command(GroupId(0), step, now, Deadline::in(env.clock, 3s)));
  });
  bench.world.run_for(100ms);
}

void open_transaction(DamageBench& bench, const Bytes& id) {
  const Bytes key = api::s3::object_record_key(DamagedCluster::kBucket, "small-05");
  send_step(bench, kv::Prepare{id, GroupId(0), {GroupId(0)}, {}, 1min, {}, {{key, std::nullopt}}});
}

TEST(DamageMergeTest, ReplicasThatHaveSavedAtDifferentIndexesLoseNothing) {
  for (std::uint64_t seed = 1; seed <= 12; ++seed) {
    SCOPED_TRACE(seed);
    DamageBench bench(3, seed);
    fill_state(bench);
    for (std::size_t turn = 0; turn < 3; ++turn) {
      bench.cluster.put(fmt::format("small-{}", 20 + 15 * turn), 400);
      bench.cluster.remove(fmt::format("small-{}", 21 + 15 * turn));
      if ((seed >> turn & 1) == 0) continue;
      bench.cluster.on(1 + (seed + turn) % 3, [](Env&, Node& node) { *node.raft().compact_now(); });
    }
    bench.put_many("logged", 5, 400);
    bench.stop();
    erase_page_with(bench, 1, "s3/bucket/data");
    erase_page_with(bench, 2, "small-22");
    erase_page_with(bench, 3, "small-37");
    for (const std::size_t node : {1, 2, 3}) {
      bench.erase(node, "state/state.db-wal", 0, 32);
      erase_in_log(bench, node, fmt::format("logged-0{}", node));
    }
    ASSERT_TRUE(bench.heals());
    bench.cluster.read_all(bench.all_objects(), "");
    for (const char* const gone : {"small-21", "small-36", "small-51"}) {
      EXPECT_EQ(bench.status_of(gone), 404);
    }
  }
}

TEST(DamageMergeTest, RowsThatWereReadWithoutTheIndexAreCopies) {
  DamageBench bench(3);
  fill_state(bench);
  bench.stop();
  for (const std::size_t node : {1, 2, 3}) {
    erase_page_with(bench, node, fmt::format("small-{}", 15 * node));
    bench.erase(node, kStateFile, bench.page_with(node, "small-30", 10), DamageBench::kPage);
    bench.erase(node, "state/state.db-wal", 0, 32);
  }
  ASSERT_TRUE(bench.heals_by_recovery());
  bench.cluster.read_all(bench.all_objects(), "");
}

TEST(DamageMergeTest, AKeyThatCannotBeDecidedFailsAndIsListed) {
  DamageBench bench(3);
  fill_state(bench);
  bench.cluster.put("small-40", 400);
  bench.cluster.remove("small-41");
  bench.stop();
  for (const std::size_t node : {1, 2, 3}) {
    erase_page_with(bench, node, "s3/bucket/data");
    bench.erase(node, "state/state.db-wal", 0, 32);
  }
  EXPECT_FALSE(bench.heals());
  ASSERT_TRUE(bench.heals_by_recovery());
  for (const char* const name : {"small-40", "small-41"}) {
    EXPECT_EQ(bench.status_of(name), 500);
    EXPECT_TRUE(bench.is_listed(name));
    EXPECT_THAT(bench.overview(), HasSubstr(name));
  }
  EXPECT_FALSE(bench.is_listed("small-42"));
  EXPECT_THAT(bench.cluster.ask({.target = "/data"}).body, HasSubstr("small-42"));
  bench.cluster.put("small-40", 400);
  bench.cluster.remove("small-41");
  bench.cluster.read_all({"small-40", "small-42"}, DamageBench::kLost);
}

TEST(DamageMergeTest, AFounderBeginsNoEpochIfItsMergeEndsBeyondThePlan) {
  DamageBench bench(3);
  fill_state(bench);
  bench.stop();
  for (const std::size_t node : {1, 2, 3}) {
    erase_page_with(bench, node, "small-30");
    bench.erase(node, "state/state.db-wal", 0, 32);
  }
  ASSERT_FALSE(bench.heals());
  bench.cluster.on(1, [](Env&, Node& node) {
    const auto ask = [&](const recovery::Request& request) {
      return *recovery::decode_reply(node.recovery().serve(encode(request)));
    };
    const raft::Raft& core = node.raft().core(GroupId(0));
    const raft::Epoch epoch =
        raft::epoch_after(core.current_term(), core.last_log_index(), NodeId(1));
    const recovery::NodeReport sealed = ask({recovery::ReportRequest{{GroupId(0)}, epoch}}).report;
    const recovery::RefoundRequest request{
        .epoch = epoch, .shards = sealed.shards, .at = sealed.now, .has_limit = true};
    EXPECT_THAT(ask({request}).refusal, HasSubstr("rows that its plan did not name"));
    EXPECT_EQ(raft::epoch_of(core.last_log_term()), raft::Epoch());
  });
}

// This replica has cut the entry, and has yet to hear of the commit that its peer has applied.
TEST(DamageMergeTest, APreparedTransactionIsACopyOfItsValues) {
  DamageBench bench(1);
  fill_state(bench);
  const Bytes value(5000, 'p');
  send_step(bench,
            kv::Prepare{Bytes(16, 't'), GroupId(0), {GroupId(0)}, {}, 1min, {}, {{"key", value}}});
  bench.settle();
  bench.cluster.on(1, [&](Env&, Node& node) {
    const auto copy_of = [&](BytesView wanted) {
      const Bytes key = "key";
      const std::uint64_t version = node.coordinator().now().value;
      return node.value_repair().serve(packed(GroupId(0), version, hash64(wanted), sized(key)));
    };
    EXPECT_TRUE(copy_of(value).ends_with(value));
    EXPECT_LE(copy_of("another value").size(), 1U);
  });
}

TEST(DamageMergeTest, AReplicaThatIsBehindGivesOnlyRowsThatHaveNotChanged) {
  DamageBench bench(3);
  fill_state(bench);
  bench.cluster.nodes().machine(3).crash();
  bench.cluster.put("small-30", 400);
  bench.world.run_for(200ms);
  for (const std::size_t node : {1, 2}) {
    bench.cluster.on(node, [](Env&, Node& its_node) { CHECK(its_node.state().make_durable()); });
  }
  bench.stop();
  for (const std::size_t node : {1, 2}) {
    erase_page_with(bench, node, bench.cluster.objects().at("small-30"));
    erase_in_log(bench, node, "small-30");
    bench.erase(node, "state/state.db-wal", 0, 32);
  }
  EXPECT_FALSE(bench.heals());
  ASSERT_TRUE(bench.heals_by_recovery());
  EXPECT_THAT(bench.cluster.read_all({}, DamageBench::kLost), testing::ElementsAre("small-30"));
}

TEST(DamageMergeTest, AReplicaThatHasMissedTheEndOfATransactionGivesItsOtherRows) {
  for (const bool is_open : {true, false}) {
    DamageBench bench(3);
    fill_state(bench);
    if (is_open) open_transaction(bench, "the-transaction");
    bench.settle();
    bench.cluster.nodes().machine(3).crash();
    send_step(bench, kv::Finish{"the-transaction", {}});
    for (const std::size_t node : {1, 2}) {
      bench.cluster.on(node, [](Env&, Node& its_node) { CHECK(its_node.state().make_durable()); });
    }
    bench.stop();
    for (const std::size_t node : {1, 2, 3}) {
      erase_page_with(bench, node, bench.cluster.objects().at(node < 3 ? "small-30" : "small-50"));
      bench.erase(node, "state/state.db-wal", 0, 32);
    }
    ASSERT_TRUE(bench.heals_by_recovery());
    bench.cluster.read_all(bench.all_objects(), "");
  }
}

TEST(DamageMergeTest, AReplicaThatIsBehindPassesADamagedEntryThatItsPeersHaveCut) {
  DamageBench bench(3);
  fill_state(bench);
  bench.cluster.put("cat", 400);
  bench.cluster.put("dog", 400);
  bench.world.run_for(300ms);
  bench.cluster.nodes().machine(3).crash();
  for (const std::size_t node : {1, 2}) {
    bench.cluster.on(node, [](Env&, Node& its_node) { *its_node.raft().compact_now(); });
  }
  bench.cluster.put("later", 400);
  bench.world.run_for(200ms);
  for (const std::size_t node : {1, 2}) {
    bench.cluster.on(node, [](Env&, Node& its_node) { CHECK(its_node.state().make_durable()); });
  }
  bench.stop();
  for (const std::size_t node : {1, 2}) {
    erase_page_with(bench, node, bench.cluster.objects().at("small-30"));
    bench.erase(node, "state/state.db-wal", 0, 32);
  }
  erase_in_log(bench, 3, "cat");
  ASSERT_TRUE(bench.heals_by_recovery());
  bench.cluster.read_all(bench.all_objects(), "");
}

// The two others cut their logs behind the leader's saved state. It then keeps an entry that they
// never get, and they save their states in a later term. Returns that leader. All nodes are down.
std::size_t leave_leader_behind(DamageBench& bench) {
  Cluster& nodes = bench.cluster.nodes();
  const std::size_t old = nodes.leader_of(GroupId(0)).value();
  const std::array others{1 + old % 3, 1 + (old + 1) % 3};
  bench.cluster.put("before", 400);
  bench.world.run_for(200ms);
  for (const std::size_t node : others)
    bench.cluster.on(node, [](Env&, Node& its_node) { *its_node.raft().compact_now(); });
  for (const std::size_t node : others) nodes.machine(node).crash();
  bench.cluster.on(old, [](Env& env, Node& node) {
    (void)node.coordinator().client().command(GroupId(0), kv::CollectGarbage(), {},
                                              Deadline::in(env.clock, 50ms));
  });
  nodes.machine(old).crash();
  for (const std::size_t node : others) nodes.machine(node).restart();
  bench.world.run_for(100ms);
  bench.cluster.put("after", 400);
  bench.world.run_for(200ms);
  for (const std::size_t node : others)
    bench.cluster.on(node, [](Env&, Node& its_node) { CHECK(its_node.state().make_durable()); });
  bench.stop();
  return old;
}

TEST(DamageMergeTest, AFormerLeaderGivesItsRowsAndTheLogSaysWhyADonorDoesNot) {
  std::string log;
  DamageBench bench(3);
  fill_state(bench);
  const std::size_t old = leave_leader_behind(bench);
  for (const std::size_t node : {1, 2, 3}) {
    erase_page_with(bench, node, bench.cluster.objects().at(node == old ? "small-50" : "small-30"));
    bench.erase(node, "state/state.db-wal", 0, 32);
  }
  bench.world.trace().set_listener([&](const sim::TraceEvent& event) { log += event.detail; });
  ASSERT_TRUE(bench.heals_by_recovery());
  bench.cluster.read_all(bench.all_objects(), "");
  EXPECT_THAT(log, testing::ContainsRegex("g0: takes no rows from n. for now: it lacks the same"));
  EXPECT_THAT(log, HasSubstr("which this node's log does not have"));
}

TEST(DamageMergeTest, SiblingsThatHaveSetTheirStatesAsideFindEachOther) {
  NodeConfig config = DamageBench::config(3, 3);
  config.cores = 2;
  DamageBench bench(config);
  bench.cluster.on(1, [](Env&, Node& node) {
    // The founders of an added group would name the siblings without any state.
    const placement::Configure order{.is_on = true, .groups_per_machine = 0};
    EXPECT_TRUE(node.placement().change(order, Deadline::never()));
  });
  bench.world.run_for(10s);
  fill_state(bench);
  bench.stop();
  // These are n2.1 and n3.1. The others stay down, so that no snapshot tells them of each other.
  for (const std::size_t node : {5, 6}) {
    bench.erase(node, "state/state.db-wal", 0, 32);
    bench.cluster.nodes().machine(node).restart();
  }
  bench.world.run_for(3s);
  Node* const sibling = bench.cluster.nodes().node(5);
  ASSERT_NE(sibling, nullptr);
  ASSERT_TRUE(sibling->raft().core(GroupId(0)).configuration().members.empty());
  EXPECT_THAT(sibling->recovery().epochs().connected_peers(),
              testing::Contains(bench.cluster.nodes().id_of(6)));
}

TEST(DamageMergeTest, APlanAnnouncesWhatACutOfTheLogWouldCost) {
  NodeConfig config = DamageBench::config(1);
  config.wal_segment_bytes = 1 << 20;
  DamageBench bench(config);
  bench.put_many("small", 60, 400);
  for (const char* const name : {"first", "second"}) {
    bench.cluster.put(name, 100);
    bench.cluster.on(1, [](Env&, Node& node) { CHECK(node.state().make_durable()); });
  }
  erase_page_with(bench, 1, bench.cluster.objects().at("small-30"));
  bench.world.run_for(2s);
  recovery::Plan plan;
  bench.cluster.on(1, [&](Env& env, Node& node) {
    ASSERT_EQ(node.raft().core(GroupId(0)).log_start().index, raft::LogIndex());
    (void)node.recovery().survey(Deadline::never(), /*examines=*/true);
    env.scheduler.sleep_for(200ms);
    plan = recovery::plan(node.recovery().survey(Deadline::never(), /*examines=*/true));
    *node.raft().compact_now();
  });
  ASSERT_TRUE(bench.heals_by_recovery());
  ASSERT_TRUE(bench.is_listed("small-30"));
  bench.listed = plan.groups.at(0).greatest_loss;
  EXPECT_TRUE(bench.is_listed("small-30"));
}

TEST(DamageMergeTest, ANodeKeepsItsDamagedStateUntilAnEmptyOneFits) {
  DamageBench bench(3);
  fill_state(bench);
  erase_page_with(bench, 3, bench.cluster.objects().at("small-30"));
  bench.cluster.disk(3).leave_free(60 << 10);
  const auto process = bench.cluster.nodes().machine(3).incarnation();
  bench.world.run_for(3s);
  ASSERT_EQ(bench.cluster.nodes().machine(3).incarnation(), process);
  EXPECT_THAT(bench.overview(), HasSubstr("a new state does not fit"));
  bench.cluster.disk(3).set_capacity(std::nullopt);
  ASSERT_TRUE(bench.heals());
  bench.cluster.read_all(bench.all_objects(), "");
}

TEST(DamageMergeTest, AGroupIsRecoveredIfOnlyADamagedStateHasAnEntry) {
  DamageBench bench(3);
  fill_state(bench);
  bench.cluster.put("cat", 400);
  bench.cluster.put("dog", 400);
  bench.world.run_for(200ms);
  bench.cluster.on(1, [](Env&, Node& node) { *node.raft().compact_now(); });
  bench.stop();
  erase_page_with(bench, 1, bench.cluster.objects().at("small-30"));
  for (const std::size_t node : {2, 3}) erase_in_log(bench, node, "cat");
  ASSERT_TRUE(bench.heals());
  bench.cluster.read_all(bench.all_objects(), "");
}

TEST(DamageMergeTest, ADamagedEntryThatWasNeverCommittedCostsNoRow) {
  DamageBench bench(3);
  fill_state(bench);
  Cluster& nodes = bench.cluster.nodes();
  const std::size_t leader = nodes.leader_of(GroupId(0)).value();
  const std::array others{1 + leader % 3, 1 + (leader + 1) % 3};
  bench.world.run_for(200ms);
  for (const std::size_t node : others) nodes.machine(node).crash();
  const Bytes key = api::s3::object_record_key(DamagedCluster::kBucket, "small-30");
  const Bytes unacknowledged(400, 'u');
  bench.cluster.on(leader, [&](Env& env, Node& node) {
    for (const Bytes& value : {unacknowledged, Bytes(400, 'v')}) {
      const kv::Batch batch{.token = kv::own_token(env.random.identifier()),
                            .mutations = {{value == unacknowledged ? key : Bytes("other"), value}}};
      (void)node.coordinator().execute(batch, Deadline::in(env.clock, 20ms));
    }
  });
  bench.stop();
  const auto [path, offset] =
      GoodCopies(bench.cluster.disk(leader)).of(unacknowledged, "wal/0").at(0);
  bench.erase(leader, path, offset, 100);
  for (const std::size_t node : others) {
    erase_page_with(bench, node, bench.cluster.objects().at("small-30"));
    bench.erase(node, "state/state.db-wal", 0, 32);
  }
  ASSERT_TRUE(bench.heals_by_recovery());
  bench.cluster.read_all(bench.all_objects(), "");
}

// A slow disk stands for a large group.
TEST(DamageMergeTest, ACheckOfPagesGoesOnOverSeveralAttempts) {
  DamageBench bench(1);
  fill_state(bench);
  sim::DiskConditions slow = bench.cluster.disk(1).conditions();
  slow.read_latency = 100ms;
  bench.cluster.disk(1).set_conditions(slow);
  const auto check_slowly = [&] {
    Result<void> checked = Error{ErrorCode::timed_out, "it has not ended"};
    int attempts = 0;
    bench.cluster.on(1, [&](Env& env, Node& node) {
      recovery::Salvage salvage(env, node.raft(), node.state());
      for (; attempts < 50 && !checked && checked.error().code == ErrorCode::timed_out;
           ++attempts) {
        checked = salvage.check_pages({GroupId(0)}, Deadline::in(env.clock, 100ms));
      }
    });
    EXPECT_GT(attempts, 2);
    return checked ? "whole" : checked.error().message;
  };
  EXPECT_EQ(check_slowly(), "whole");
  erase_page_with(bench, 1, bench.cluster.objects().at("small-59"));
  EXPECT_THAT(check_slowly(), HasSubstr("found damage"));
}

// A passing read error proves no damage, but it may hide some.
TEST(DamageMergeTest, ACheckOfPagesFailsIfItCannotReadThem) {
  DamageBench bench(1);
  fill_state(bench);
  bench.cluster.on(1, [&](Env&, Node& node) {
    const Bytes check = encode(recovery::Request{recovery::ReportRequest{.check = {GroupId(0)}}});
    const auto refusal = [&] {
      return recovery::decode_reply(node.recovery().serve(check))->refusal;
    };
    EXPECT_EQ(refusal(), "");
    // The read fails, and so do the three that would tell a bad sector from a passing error.
    bench.cluster.disk(1).fail_next(sim::DiskOperation::read, 4, "state/");
    EXPECT_THAT(refusal(), HasSubstr("it cannot check g0"));
    EXPECT_EQ(refusal(), "");
  });
}

// n1 seems whole, so the recovery chooses it. Only n2 has a good copy of one of its pages, and a
// new epoch would make that copy void.
TEST(DamageMergeTest, ARecoveryFindsUnnoticedDamageBeforeItBeginsAnEpoch) {
  NodeConfig config = DamageBench::config(5);
  config.scrub_interval = {};
  DamageBench bench(config);
  fill_state(bench);
  bench.stop();
  erase_page_with(bench, 1, bench.cluster.objects().at("small-30"));
  bench.erase(2, "state/state.db-wal", 0, 32);
  Cluster& nodes = bench.cluster.nodes();
  for (const std::size_t node : {1, 2}) nodes.machine(node).restart();
  // The order must come at once. n2 would soon ask for a snapshot, which reads the page.
  const auto are_connected = [&] {
    return nodes.node(1) != nullptr && nodes.node(2) != nullptr &&
           !nodes.node(1)->recovery().epochs().connected_peers().empty();
  };
  ASSERT_TRUE(bench.world.run_until(are_connected, bench.world.now() + 2s));
  ASSERT_EQ(nodes.node(1)->state_replacement().problem(), "");
  for (int tries = 0; tries < 5 && bench.follow_advice(); ++tries) bench.world.run_for(2s);
  EXPECT_FALSE(bench.is_listed("small-30"));
  bench.cluster.read_all(bench.all_objects(), "");
}

// Only n1 has the new epoch, and the object "young". All nodes are down afterwards.
void recover_on_one_node(DamageBench& bench) {
  fill_state(bench);
  for (const std::size_t node : {2, 3}) bench.cluster.nodes().machine(node).crash();
  bench.world.run_for(1s);
  EXPECT_TRUE(bench.cluster.recover(1, {NodeId(2), NodeId(3)}, bench.listed));
  bench.cluster.put("young", 400);
  bench.stop();
}

TEST(DamageMergeTest, ARowThatOnlyAnEarlierEpochHasFailsAndIsListed) {
  DamageBench bench(3);
  recover_on_one_node(bench);
  erase_page_with(bench, 1, bench.cluster.objects().at("small-30"));
  bench.erase(1, "state/state.db-wal", 0, 32);
  EXPECT_FALSE(bench.heals());
  ASSERT_TRUE(bench.heals_by_recovery());
  EXPECT_TRUE(bench.is_listed("small-30"));
  EXPECT_THAT(bench.cluster.read_all({"young"}, DamageBench::kLost), testing::Contains("small-30"));
}

TEST(DamageMergeTest, OnlyAnOperatorGoesBackToAnEarlierEpoch) {
  DamageBench bench(3);
  recover_on_one_node(bench);
  sim::DiskContent left = bench.cluster.disk(1).visible_content();
  left.files.erase(kStateFile);
  bench.cluster.disk(1).fill(left);
  for (const std::size_t node : {1, 2, 3}) bench.erase(node, "state/state.db-wal", 0, 32);
  EXPECT_FALSE(bench.heals());
  EXPECT_THAT(bench.cluster.ask({.target = "/admin/api/v1/recovery"}, kAdminPort).body,
              HasSubstr(R"({"action":"recover","loses":"latest_writes"})"));
  ASSERT_TRUE(bench.heals_by_recovery());
  EXPECT_THAT(bench.cluster.read_all({}, "NoSuchKey"), testing::ElementsAre("young"));
}

TEST(DamageMergeTest, ADonorWhoseSavedRowsAreDamagedAgainRestarts) {
  DamageBench bench(3);
  fill_state(bench);
  bench.stop();
  for (const std::size_t node : {1, 2, 3}) {
    erase_page_with(bench, node, fmt::format("small-{}", 15 * node));
    bench.erase(node, "state/state.db-wal", 0, 32);
  }
  sim::Machine& donor = bench.cluster.nodes().machine(2);
  donor.restart();
  bench.world.run_for(2s);
  const auto process = donor.incarnation();
  bench.cluster.on(2, [](Env&, Node& node) {
    const auto refusal_of = [&](const recovery::Request& request) {
      return recovery::decode_reply(node.recovery().serve(encode(request)))->refusal;
    };
    const GroupId group(0);
    EXPECT_EQ(refusal_of({recovery::ReportRequest{{group}, raft::Epoch(1025)}}), "");
    node.state().damage().note(group, {ErrorCode::corrupt, "a page of the new state"});
    EXPECT_THAT(refusal_of({recovery::MergeRequest{group, {}, {}}}), HasSubstr("found damage"));
  });
  bench.world.run_for(1s);
  EXPECT_NE(donor.incarnation(), process);
  ASSERT_TRUE(bench.heals_by_recovery());
  bench.cluster.read_all(bench.all_objects(), "");
}

// A replica that has passed over a damaged entry takes that entry's rows from a donor.
TEST(DamageMergeTest, ARowFromADonorCostsNoOtherRowOfAStateThatIsSetAsideLater) {
  DamageBench bench(1);
  fill_state(bench);
  bench.cluster.on(1, [](Env&, Node& node) {
    const GroupId group(0);
    kv::StateStore& state = node.state();
    CHECK(state.make_durable());
    const kv::Row taken{"taken", {"value", state.memory(group).clock.last.value + 1}};
    CHECK(state.set_aside_state().replace_rows(group, state.applied_index(group),
                                               recovery::range_of_key(taken.key), {taken}));
    CHECK(state.make_durable());
  });
  bench.stop();
  erase_page_with(bench, 1, bench.cluster.objects().at("small-30"));
  (void)bench.heals(6);
  for (int round = 0; round < 3; ++round, bench.world.run_for(1s)) bench.follow_advice();
  EXPECT_TRUE(bench.is_listed("small-30"));
  EXPECT_FALSE(bench.is_listed("small-05"));
}

TEST(DamageMergeTest, TheLogIsACopyOfTheRowsThatItHasWritten) {
  DamageBench bench(1);
  fill_state(bench);
  for (int round = 0; round < 2; ++round) bench.put_many("saved", 30, 400);
  EXPECT_EQ(bench.cluster.ask({"PUT", "/data/saved-15", {{"If-None-Match", "*"}}, "no"}).status,
            412);
  bench.cluster.on(1, [](Env&, Node& node) { CHECK(node.state().make_durable()); });
  bench.stop();
  erase_page_with(bench, 1, bench.cluster.objects().at("saved-15"));
  bench.erase(1, "state/state.db-wal", 0, 32);
  ASSERT_TRUE(bench.heals_by_recovery());
  bench.cluster.read_all(bench.all_objects(), "");
}

TEST(DamageMergeTest, ASyncThatFailsInARecoveryCostsOnlyARestart) {
  for (const char* const file : {"state/DURABLE", "state/state.db-wal"}) {
    SCOPED_TRACE(file);
    DamageBench bench(1);
    fill_state(bench);
    bench.stop();
    bench.erase(1, "state/state.db-wal", 0, 32);
    bench.cluster.start();
    bench.cluster.disk(1).fail_next(sim::DiskOperation::sync, 1, file);
    ASSERT_TRUE(bench.heals());
    bench.cluster.read_all(bench.all_objects(), "");
  }
}

TEST(DamageMergeTest, ALostVersionCanBeReplaced) {
  DamageBench bench(1);
  const Bytes enabled =
      "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>";
  ASSERT_EQ(bench.cluster.ask({"PUT", "/data?versioning", {}, enabled}).status, 200);
  fill_state(bench);
  bench.cluster.put("small-40", 400);
  bench.stop();
  erase_in_log(bench, 1, "small-40");
  erase_page_with(bench, 1, bench.cluster.objects().at("small-20"));
  EXPECT_FALSE(bench.heals());
  EXPECT_THAT(bench.overview(), HasSubstr("is damaged in its log"));
  ASSERT_TRUE(bench.heals_by_recovery());
  bench.cluster.accept_losses();
  EXPECT_EQ(bench.cluster.ask({.target = "/data?versions"}).status, 200);
  const std::set<std::string> lost = bench.cluster.read_all({}, DamageBench::kLost);
  EXPECT_THAT(lost, testing::IsSupersetOf({"small-20", "small-40"}));
  for (const std::string& name : lost) bench.cluster.put(name, 400);
  bench.cluster.read_all(bench.all_objects(), "");
}

// Returns the plan of g0, once the nodes have measured their damage.
std::string read_measured_plan(DamageBench& bench) {
  recovery::GroupPlan read;
  for (int round = 0; round < 2; ++round, bench.world.run_for(200ms)) {
    bench.cluster.on(1, [&](Env&, Node& node) {
      const recovery::Survey survey = node.recovery().survey(Deadline::never(), /*examines=*/true);
      read = recovery::plan_group(survey, GroupId(0));
    });
  }
  EXPECT_FALSE(read.is_being_measured);
  return to_string(recovery::consent_to(read));
}

// It repeats the order after 503.
HttpResponse order_with_plan(DamageBench& bench, const std::string& plan) {
  const Bytes body =
      fmt::format(R"({{"accept_data_loss":["g0"],"lost":["n2","n3"],"plan":{}}})", plan);
  return bench.cluster.ask(
      {"POST", "/admin/api/v1/recovery", {{"Content-Type", "application/json"}}, body}, kAdminPort);
}

TEST(DamageMergeTest, AnOrderGivesUpNoRowThatWasDamagedAfterItsPlan) {
  DamageBench bench(3);
  fill_state(bench);
  bench.stop();
  bench.cluster.nodes().machine(1).restart();
  bench.world.run_for(1s);
  const std::string first = read_measured_plan(bench);
  bench.stop();
  erase_page_with(bench, 1, bench.cluster.objects().at("small-30"));
  bench.cluster.nodes().machine(1).restart();
  bench.world.run_for(2s);
  for (const char* const bad : {"null", "[7]", R"(["g0"])", R"("g0:2:1:1:0")"})
    EXPECT_EQ(order_with_plan(bench, bad).status, 400) << bad;
  EXPECT_EQ(order_with_plan(bench, "[]").status, 409);
  const HttpResponse refusal = order_with_plan(bench, "[\"" + first + "\"]");
  EXPECT_EQ(refusal.status, 409);
  EXPECT_THAT(refusal.body, HasSubstr("g0 may lose rows that its plan did not name"));
  EXPECT_EQ(bench.content(1, "state/state.db.damaged"), "");
  EXPECT_EQ(order_with_plan(bench, "[\"" + read_measured_plan(bench) + "\"]").status, 200);
}

// An erased page leaves a gap. An erased entry leaves only an undecided value.
TEST(DamageMergeTest, AStateThatWasSetAsideStaysUntilItsLossIsAccepted) {
  for (const bool leaves_gap : {true, false}) {
    SCOPED_TRACE(leaves_gap);
    DamageBench bench(1);
    fill_state(bench);
    bench.cluster.put("small-40", 400);
    bench.stop();
    if (leaves_gap) {
      erase_page_with(bench, 1, bench.cluster.objects().at("small-20"));
    } else {
      erase_in_log(bench, 1, "small-40");
      bench.erase(1, "state/state.db-wal", 0, 32);
    }
    bench.cluster.start();
    (void)bench.heals(6);
    for (int round = 0; round < 3; ++round, bench.world.run_for(1s)) bench.follow_advice();
    ASSERT_FALSE(bench.listed.empty());
    bench.stop();
    bench.cluster.start();
    bench.world.run_for(5s);
    EXPECT_FALSE(bench.content(1, "state/state.db.unaccepted").empty());
    bench.cluster.accept_losses();
    bench.world.run_for(5s);
    for (const auto& [path, bytes] : bench.cluster.disk(1).visible_content().files)
      EXPECT_THAT(path, testing::Not(HasSubstr("unaccepted")));
  }
}

TEST(DamageMergeTest, AStartKeepsAllFilesOfAStateThatACrashHasLeftHalfHeld) {
  DamageBench bench(1);
  fill_state(bench);
  bench.stop();
  erase_page_with(bench, 1, bench.cluster.objects().at("small-20"));
  (void)bench.heals(6);
  for (int round = 0; round < 3; ++round, bench.world.run_for(1s)) bench.follow_advice();
  const Bytes wal = bench.content(1, "state/state.db-wal.unaccepted");
  ASSERT_FALSE(wal.empty());
  bench.cluster.on(1, [](Env& env, Node&) {
    const Deadline never = Deadline::never();
    CHECK(env.disk.rename("state/state.db-wal.unaccepted", "state/state.db-wal.damaged", never));
    CHECK(env.disk.open("state/UNREPLACED", OpenMode::create, never));
    CHECK(env.disk.sync_directory("state", never));
  });
  bench.stop();
  bench.cluster.start();
  EXPECT_TRUE(bench.content(1, "state/state.db-wal.unaccepted") == wal);
  EXPECT_FALSE(bench.cluster.disk(1).read_visible("state/UNREPLACED"));
}

TEST(DamageMergeTest, NoLeaderIsElectedWithoutADamagedEntry) {
  DamageBench bench(3);
  bench.cluster.put("cat", 400);
  bench.cluster.nodes().machine(3).crash();
  bench.cluster.put("cat", 400);
  bench.stop();
  erase_in_log(bench, 1, "cat");
  for (const std::size_t node : {1, 3}) bench.cluster.nodes().machine(node).restart();
  EXPECT_EQ(bench.status_of("cat"), 503);
  ASSERT_TRUE(bench.heals());
  bench.cluster.read_all({"cat"}, "");
}

TEST(DamageMergeTest, AFollowerGivesItsSnapshotWithoutALeader) {
  for (const bool is_state_lost : {false, true}) {
    DamageBench bench(3);
    fill_state(bench);
    bench.cluster.put("cat", 400);
    bench.world.run_for(200ms);
    bench.cluster.on(2, [](Env&, Node& node) { *node.raft().compact_now(); });
    bench.cluster.nodes().machine(2).crash();
    bench.cluster.put("dog", 400);
    bench.stop();
    erase_in_log(bench, 1, "cat");
    if (is_state_lost) bench.erase(1, "state/state.db-wal", 0, 32);
    for (const std::size_t node : {1, 2}) bench.cluster.nodes().machine(node).restart();
    bench.cluster.read_all(bench.all_objects(), "");
  }
}

// A backward scan gives the rows after the gap, and the next one fails.
void expect_backward_scan_to_stop(Env& env, Node& node) {
  const auto all = [](BytesView) { return true; };
  recovery::GapGuard guard(node.coordinator(), node.recovery().losses(), all, all);
  const auto key = [](const char* name) { return api::s3::object_record_key("data", name); };
  kv::ScanRequest request{key("small-10"), key("small-9"), 1000};
  request.is_backward = true;
  const auto first = guard.scan(request, Deadline::in(env.clock, 5s));
  ASSERT_TRUE(first.has_value());
  EXPECT_EQ(first->rows.front().key, key("small-89"));
  EXPECT_GT(first->covered_to, key("small-150"));
  request.to = first->covered_to;
  const auto second = guard.scan(request, Deadline::in(env.clock, 5s));
  ASSERT_FALSE(second.has_value());
  EXPECT_EQ(second.error().code, kv::kValueIsLost);
}

// The only node loses the rows around "small-150", and their keys too.
void recover_with_gap(DamageBench& bench) {
  bench.settle();
  bench.stop();
  erase_page_with(bench, 1, "small-150");
  bench.erase(1, kStateFile, bench.page_with(1, "small-150", 10), DamageBench::kPage);
  bench.erase(1, "state/state.db-wal", 0, 32);
  ASSERT_TRUE(bench.heals_by_recovery());
}

TEST(DamageMergeTest, AGapFailsReadsUntilItIsAccepted) {
  DamageBench bench(1);
  bench.put_many("small", 200, 400);
  ASSERT_NO_FATAL_FAILURE(recover_with_gap(bench));
  bench.stop();
  ASSERT_TRUE(bench.heals());
  EXPECT_THAT(bench.overview(), HasSubstr("gaps in g0"));
  EXPECT_LT(bench.cluster.read_all({"small-199"}, DamageBench::kLost).size(), 12U);
  EXPECT_THAT(bench.cluster.ask({.target = "/data?prefix=small-10"}).body,
              HasSubstr("<IsTruncated>true"));
  EXPECT_EQ(bench.status_of("?prefix=small-150"), 500);
  bench.cluster.on(1, expect_backward_scan_to_stop);
  EXPECT_NE(bench.cluster.ask({"PUT", "/data/small-150", {{"If-None-Match", "*"}}, "x"}).status,
            200);
  bench.cluster.put("small-1500", 400);
  EXPECT_EQ(bench.status_of("small-1500"), 200);
  EXPECT_THAT(bench.cluster.accept_losses(), HasSubstr("gaps in g0"));
  EXPECT_EQ(bench.status_of("small-150"), 404);
  EXPECT_EQ(bench.status_of(""), 200);
  bench.world.run_for(1s);
  EXPECT_THAT(bench.overview(), testing::Not(HasSubstr("gaps")));
}

// With versioning, a write depends on the version that it has read. A row in a gap only seems to
// have one.
TEST(DamageMergeTest, AnObjectInAGapCanBeOverwrittenInABucketWithVersions) {
  DamageBench bench(1);
  bench.put_many("small", 200, 400);
  const Bytes enable =
      "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>";
  ASSERT_EQ(bench.cluster.ask({"PUT", "/data?versioning", {}, enable}).status, 200);
  ASSERT_NO_FATAL_FAILURE(recover_with_gap(bench));
  ASSERT_EQ(bench.status_of("small-150"), 500);
  EXPECT_EQ(bench.cluster.ask({"PUT", "/data/small-150", {}, "new"}).status, 200);
  EXPECT_EQ(bench.cluster.ask({.target = "/data/small-150"}).body, "new");
}

TEST(DamageMergeTest, AReplicaReportsTheGapsThatASnapshotHasBrought) {
  DamageBench bench(3);
  bench.put_many("small", 200, 400);
  bench.settle();
  bench.stop();
  for (const std::size_t node : {1, 2, 3}) {
    erase_page_with(bench, node, "small-150");
    bench.erase(node, kStateFile, bench.page_with(node, "small-150", 10), DamageBench::kPage);
    bench.erase(node, "state/state.db-wal", 0, 32);
  }
  EXPECT_FALSE(bench.heals());
  ASSERT_TRUE(bench.heals_by_recovery());
  bench.cluster.nodes().machine(3).kill();
  bench.cluster.disk(3).wipe();
  ASSERT_TRUE(bench.heals());
  EXPECT_THAT(bench.cluster.nodes().node(3)->recovery().losses().problem(),
              HasSubstr("gaps in g0"));
}

// Erases every leaf of the table that has these bytes, and follows the advice.
void recover_without(DamageBench& bench, BytesView bytes) {
  bench.settle();
  bench.stop();
  const Bytes file = bench.cluster.disk(1).read_visible(kStateFile).value_or("");
  for (auto at = file.find(bytes); at != Bytes::npos; at = file.find(bytes, at + 1)) {
    const std::size_t page = at - at % DamageBench::kPage;
    if (file[page] == 13)
      (void)bench.cluster.disk(1).harm_at(sim::HarmKind::flipped_bits, kStateFile, at, 1);
  }
  bench.erase(1, "state/state.db-wal", 0, 32);
  ASSERT_TRUE(bench.heals_by_recovery());
  bench.world.run_for(3s);
}

TEST(DamageMergeTest, AQueueThatHasLostItsRecordsIsNotTakenForADeletedOne) {
  DamageBench bench(1);
  const auto sqs = [&](const std::string& query) {
    return bench.cluster.ask({.target = "/?Action=" + query}, kSqsPort).status;
  };
  fill_state(bench);
  ASSERT_EQ(sqs("CreateQueue&QueueName=orders"), 200);
  bench.settle();
  bench.put_many("later", 20, 400);
  bench.settle();
  ASSERT_EQ(sqs("SendMessage&QueueUrl=http://n1/000000000000/orders&MessageBody=precious"), 200);
  bench.settle();
  bench.put_many("last", 20, 400);
  recover_without(bench, "orders");
  EXPECT_EQ(sqs("ListQueues"), 500);
  EXPECT_EQ(sqs("GetQueueUrl&QueueName=orders"), 500);
  recover_without(bench, "sqs/queue/orders");  // Only the list of the gaps has that now.
  EXPECT_EQ(sqs("ListQueues"), 500);
  bench.cluster.accept_losses();
  bench.world.run_for(3s);
  EXPECT_EQ(sqs("ListQueues"), 200);
  const Bytes backup =
      bench.cluster.ask({.target = "/admin/api/v1/cluster/backup"}, kAdminPort).body;
  EXPECT_NE(backup.find("precious"), Bytes::npos);
}

TEST(DamageMergeTest, AShortenedLogWithoutItsOutlineIsNoticed) {
  DamageBench bench(1);
  for (int version = 0; version < 2; ++version) bench.cluster.put("cat", 400);
  bench.stop();
  sim::DiskContent left = bench.cluster.disk(1).visible_content();
  const auto [path, offset] = bench.place_of(1, "cat", "wal/0");
  left.files.at(path).resize(offset);
  std::erase_if(left.files, [](const auto& file) { return file.first.ends_with(".outline"); });
  bench.cluster.disk(1).fill(left);
  EXPECT_FALSE(bench.heals(5));
  EXPECT_EQ(bench.status_of("cat"), 503);
  EXPECT_THAT(bench.cluster.ask({.target = "/admin/api/v1/recovery"}, kAdminPort).body,
              HasSubstr(R"("ways":[{"action":"recover","loses":"latest_writes"})"));
  EXPECT_TRUE(bench.heals_by_recovery());
}

TEST(DamageMergeTest, UnreadableCopiesStopNoStart) {
  DamageBench bench(1);
  bench.cluster.put("cat", 400);
  bench.stop();
  bench.cluster.disk(1).set_conditions(
      {.rules = {{.path_prefix = "copies", .read_error_per_million = 1'000'000}}});
  bench.cluster.start();
  bench.cluster.read_all({"cat"}, "");
}

TEST(DamageMergeTest, AnEntryThatTheStateHasCostsNothing) {
  DamageBench bench(1);
  bench.cluster.put("cat", 400);
  bench.cluster.on(1, [](Env&, Node& node) { CHECK(node.state().make_durable()); });
  bench.cluster.put("dog", 400);
  bench.stop();
  erase_in_log(bench, 1, "cat");
  ASSERT_TRUE(bench.heals());
  bench.cluster.read_all({"cat", "dog"}, "");
}

TEST(DamageMergeTest, TheScrubRepairsTheLogFromMemory) {
  DamageBench bench(1);
  bench.cluster.put("small", 400);
  bench.cluster.put("large", 1504);
  for (const char* const name : {"small", "large"}) erase_in_log(bench, 1, name);
  ASSERT_TRUE(bench.heals());
  bench.stop();
  ASSERT_TRUE(bench.heals());
  bench.cluster.read_all({"small", "large"}, "");
}

// The failed sync may have dropped other writes to the segment, and no later sync would say so.
TEST(DamageMergeTest, ANodeEndsIfItCannotSyncARepairedEntry) {
  DamageBench bench(3);
  bench.cluster.put("large", 1504);
  bench.world.run_for(100ms);
  const GoodCopies::Place place = bench.place_of(1, "large", "wal/0");
  erase_in_log(bench, 1, "large");
  sim::SimDisk& disk = bench.cluster.disk(1);
  disk.watch_accesses([&](sim::DiskOperation operation, const std::string& path) {
    if (operation != sim::DiskOperation::sync || path != place.path) return;
    if (bench.content(1, path).contains(bench.cluster.objects().at("large")))
      disk.fail_next(operation, 1, path);
  });
  sim::Machine& machine = bench.cluster.nodes().machine(1);
  std::string reason;
  machine.set_on_ended([&](sim::EndReason, const std::string& why) { reason = why; });
  bench.world.run_until([&] { return !machine.is_running(); }, bench.world.now() + 3s);
  machine.set_on_ended({});
  disk.watch_accesses({});
  EXPECT_THAT(reason, HasSubstr("a repaired entry cannot be synced"));
  ASSERT_TRUE(bench.heals());
  bench.cluster.read_all({"large"}, "");
}

TEST(DamageMergeTest, AStateThatWasSetAsideIsACopy) {
  for (std::uint64_t seed = 1; seed <= 4; ++seed) {
    DamageBench bench(3, seed);
    bench.cluster.put("large", 1504);
    fill_state(bench);
    bench.stop();
    const auto [path, offset] = bench.place_of(1, "large", "wal/");
    bench.erase(1, path, offset, 8);
    bench.erase(2, "state/state.db-wal", 0, 32);
    if (seed % 2 == 0) erase_page_with(bench, 2, "s3/chunk/");
    bench.cluster.disk(3).wipe();
    ASSERT_TRUE(bench.heals());
    bench.cluster.read_all(bench.all_objects(), "");
  }
}

TEST(DamageMergeTest, TheNewestOfTheStatesThatWereSetAsideIsRead) {
  DamageBench bench(1);
  fill_state(bench);
  const sim::DiskContent first = bench.cluster.disk(1).visible_content();
  bench.put_many("later", 20, 400);
  bench.cluster.remove("small-41");
  bench.settle();
  bench.stop();
  sim::DiskContent both = bench.cluster.disk(1).visible_content();
  for (const auto& [path, bytes] : first.files) {
    if (path.starts_with("state/")) both.files[path + ".damaged"] = bytes;
  }
  both.files["state/UNREPLACED"] = "";
  bench.cluster.disk(1).fill(both);
  bench.erase(1, "state/state.db-wal", 0, 32);
  ASSERT_TRUE(bench.heals());
  bench.cluster.read_all(bench.all_objects(), "");
  EXPECT_EQ(bench.status_of("small-41"), 404);
}

TEST(DamageMergeTest, ALogWhoseEndIsLostGoesOnAsANewCluster) {
  DamageBench bench(1);
  fill_state(bench);
  bench.cluster.put("small-40", 400);
  bench.stop();
  sim::DiskContent left = bench.cluster.disk(1).visible_content();
  left.files.erase(bench.place_of(1, "small-40", "wal/0").path);
  sim::Machine& tool = bench.world.add_machine("tool");
  tool.disk().fill(left);
  tool.start([](Env& env) { EXPECT_TRUE(admin::go_on_alone(env, "new")); });
  bench.world.run_for(1s);

  DamageBench next(1);
  next.stop();
  next.cluster.nodes().observe_replicas({});
  next.cluster.disk(1).fill(tool.disk().visible_content());
  next.cluster.nodes().set_flags([](NodeConfig& config) { config.cluster_id = "new"; });
  ASSERT_TRUE(next.heals_by_recovery());
  EXPECT_EQ(next.status_of("small-40"), 500);
  EXPECT_EQ(next.status_of("small-41"), 200);
}

}  // namespace
}  // namespace keelson::scenarios
