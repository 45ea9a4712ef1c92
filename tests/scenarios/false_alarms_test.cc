// Each test scripts a situation in which a check of the storm once blamed a correct node.
#include <gtest/gtest.h>

#include "core/kv/gaps.h"
#include "core/recovery/recovery.h"
#include "scenarios/base/run.h"
#include "scenarios/node/storms/harm/epoch_checks.h"
#include "scenarios/node/storms/scripts/kept_data.h"
#include "scenarios/node/storms/scripts/rows.h"
#include "scenarios/node/workloads/sqs_workload.h"
#include "tests/core/node/world_of_nodes.h"

namespace keelson::scenarios {
namespace {

using namespace std::chrono_literals;

// Every choice of the run is the benign one.
RunResult run_plainly(const std::function<void(RunContext&)>& run) {
  sim::Choices choices{sim::ChoicesByStream()};
  return run_scenario({.name = "test", .promise = {}, .must_reach = {}, .run = run}, choices);
}

// Both return the message of the failure, which is empty if the run has held.
std::string alarm_of(const RunResult& result) {
  return result.failure.value_or(Failure()).message;
}
std::string alarm_of(const StormOptions& options,
                     const std::function<void(BuiltInScript&)>& script) {
  return alarm_of(
      run_plainly([&](RunContext& context) { StormDraft(context, options, {}).run(script); }));
}

StormOptions two_groups_without_faults() {
  StormOptions options = small_storm();
  options.groups = 2;
  options.plan = FaultPlan();
  return options;
}

// The storm reads the states once they have converged, and a stopping node may end meanwhile.
TEST(FalseAlarmsTest, NoCoreHasConvergedWhileOneOfItsNodesDrains) {
  const auto script = [](BuiltInScript& s) {
    s.start();
    s.storm().let_clients_rest(true);
    s.sleep(1s);
    s.await("apart", "the core did not converge", 5s,
            [&] { return s.storm().core_has_converged(); });
    const NodeId follower(s.leader() % 3 + 1);
    const auto drains = [&] {
      Node* const node = s.serving_node(follower);
      return node != nullptr && node->coordinator().is_draining();
    };
    s.request_stop(follower);
    s.await("no drain", "the node did not drain", 1s, drains);
    s.await("no end", "the node did not stop", 10s, [&] {
      if (!drains()) return true;
      s.require(!s.storm().core_has_converged(), "test", "converged", "a stopping node counts");
      return false;
    });
    s.finish_unhealed();
  };
  EXPECT_EQ(alarm_of({.nodes = 3, .groups = 1, .plan = FaultPlan()}, script), "");
}

TEST(FalseAlarmsTest, TheOperatorTakesNoVotersFromADeposedLeader) {
  WorldOfNodes nodes(5);
  sim::World& world = nodes.world();
  Cluster& cluster = nodes.cluster();
  const GroupId group(0);
  const std::size_t deposed = nodes.elect();
  nodes.run_for(500ms);  // The leader commits its first entries.
  cluster.machine(deposed).pause();
  std::size_t successor = 0;
  const auto has_successor = [&] {
    successor = cluster.leader_of(group).value_or(deposed);
    return successor != deposed &&
           cluster.node(successor)->raft().core(group).may_change_configuration();
  };
  ASSERT_TRUE(world.run_until(has_successor, world.now() + 10s));
  ASSERT_TRUE(nodes.on(successor, [&](Node& node) {
    return node.raft().change_configuration(group, raft::Remove{NodeId(deposed)},
                                            node.raft().core(group).configuration().index,
                                            Deadline::in(cluster.machine(successor).clock(), 5s));
  }));

  // Only the deposed node now says that it leads.
  cluster.machine(successor).kill();
  cluster.machine(deposed).resume();
  ASSERT_EQ(cluster.leader_of(group), deposed);
  Report report;
  ProbeClaim claim;
  Operator settler(world, cluster, {}, claim, report);
  settler.stop();
  settler.settle();
  EXPECT_TRUE(settler.voters().empty());
  EXPECT_TRUE(world.run_until([&] { return settler.is_settled(); }, world.now() + 20s));
  EXPECT_EQ(settler.voters().size(), 4U);
  EXPECT_FALSE(std::ranges::contains(settler.voters(), NodeId(deposed)));
  stop_machines(world);
}

struct NoProtocol {
  NoProtocol(Env&, sim::Machine&, sim::ChoiceStream&, std::size_t) {}
};

// The second client takes ten seconds for each write.
class SlowWriter : public StagedWorkload<NoProtocol> {
 public:
  SlowWriter(sim::World& world, Report& report)
      : StagedWorkload(world, {.clients = 2}, report, "slow", "w") {}
  void check() override {}

  bool is_writing = false;
  bool has_looked_during_write = false;

 private:
  bool set_up(Client&) override { return true; }
  void work(Client& client) override {
    if (client.number == 1) return;
    is_writing = true;
    client.env.scheduler.sleep_for(10s);
    is_writing = false;
  }
  bool look_at_all(Client&) override {
    has_looked_during_write |= is_writing;
    return true;
  }
};

TEST(FalseAlarmsTest, TheLastLookWaitsForTheWritesOfOtherClients) {
  sim::Choices choices(1);
  sim::World world(choices);
  Report report;
  SlowWriter workload(world, report);
  workload.start();
  EXPECT_TRUE(world.run_until([&] { return workload.is_writing; }, world.now() + 1s));
  workload.stop();
  workload.settle();
  EXPECT_TRUE(world.run_until([&] { return workload.has_stopped(); }, world.now() + 20s));
  EXPECT_TRUE(workload.is_settled());
  EXPECT_FALSE(workload.has_looked_during_write);
  stop_machines(world);
}

// LongPollWatch: notes who sends the first receive that waits, and keeps the clock of the logs.
class LongPollWatch : public sim::NetworkTap, public PartialObserver {
 public:
  LogClock clock;
  const sim::Machine* client = nullptr;
  const sim::Machine* node = nullptr;

 private:
  void on_write(const sim::Machine& from, const sim::Machine& to, std::uint64_t,
                BytesView bytes) override {
    if (client != nullptr || !bytes.contains(R"("WaitTimeSeconds":1)")) return;
    client = &from;
    node = &to;
  }
  void on_read(const sim::Machine&, const sim::Machine&, std::uint64_t, BytesView) override {}
  void on_applied(const sim::Machine&, GroupId group, const raft::Entry& entry) override {
    clock.on_applied(group, entry);
  }
};

TEST(FalseAlarmsTest, ALongPollThatBeganUnderFaultsMayBeLate) {
  sim::Choices choices(1);
  sim::World world(choices);
  LongPollWatch watch;
  Cluster cluster(world, scenario_config(3, 1), &watch);
  Report report;
  SqsWorkload workload(world, SqsKind::standard, watch.clock, report);
  world.network().set_tap(&watch);
  cluster.start();
  workload.start();
  const bool has_polled =
      world.run_until([&] { return watch.client != nullptr; }, world.now() + 20s);
  world.network().set_tap(nullptr);
  EXPECT_TRUE(has_polled);
  if (has_polled) {
    world.network().hold(*watch.node, *watch.client);
    workload.stop();
    world.run_for(2350ms);  // The check allows 2.2 s, and the client gives up after 2.5 s.
    world.network().release(*watch.node, *watch.client);
    workload.settle();
    EXPECT_TRUE(world.run_until([&] { return workload.has_stopped(); }, world.now() + 60s));
  }
  EXPECT_EQ(report.failure().value_or(Failure()).message, "");
  stop_machines(world);
}

// The leader outlasts its isolation. The script counts 200 ms after a second probe has timed out,
// so each prober has then begun its third.
TEST(FalseAlarmsTest, TheBoundOnWaitingCallersCountsTheProbersOfTheStorm) {
  scripts::ScenarioRow row = scripts::probe_bounds_rows().front();
  row.options.groups = 1;
  row.options.spread = StormOptions::Spread::none;
  row.options.leases = false;
  row.options.probe_interval = 30ms;
  row.options.adjust = [](NodeConfig& config) {
    config.election_timeout = 2s;
    config.balance_interval = Duration::zero();
  };
  EXPECT_EQ(alarm_of(row.options, row.script), "");
}

TEST(FalseAlarmsTest, ALaterRepairReportsKeptDataAgainAndNothingElse) {
  const auto of_table = [](const char* what, const char* name) {
    recovery::Finding finding;
    finding.kind = "table";
    finding.name = name;
    finding.what = what;
    return finding;
  };
  const recovery::Finding lost = of_table("record_lost", "0123");
  const recovery::Finding restored = of_table("record_restored", "orders");
  scripts::KeptData kept;
  const auto objection_to = [&](const std::vector<recovery::Finding>& findings) {
    return kept.check(findings).value_or(scripts::KeptData::Objection()).kind;
  };
  EXPECT_EQ(objection_to({lost}), "a repair without cause");
  kept.note({lost, restored});
  EXPECT_EQ(objection_to({lost}), "");
  EXPECT_EQ(objection_to({lost, restored}), "a repair without cause");
  EXPECT_EQ(objection_to({}), "kept data is gone");
}

// The part `recovery` loses both members of g1. The third machine has never heard of them.
TEST(FalseAlarmsTest, TheOperatorAddsTheMembersOfAGroupThatBeganEmpty) {
  const RunResult result = run_plainly([](RunContext& context) {
    StormDraft draft(context, two_groups_without_faults(), {.odds = {{"recovery"}}});
    draft.run([](BuiltInScript& s) {
      const GroupId group(1);
      const NodeId survivor(3);
      s.start();
      s.hand_over(group, NodeId(1));
      s.set_role(group, survivor, MemberRole::none);
      s.lose_disk(survivor);
      s.sleep(1s);
      s.await_voters();
      s.rage();
      s.finish();
      s.require(s.storm().oracles().members_of(group).voters_count() == 3, "test", "voters",
                "g1 has not got its voters back");
    });
  });
  EXPECT_EQ(alarm_of(result), "");
  EXPECT_TRUE(
      result.reached.contains("all protocols: the operator added a member to an empty group"));
}

// MoveOfAGap: gives a shard of a recovered group a gap that has no rows, and awaits its move.
class MoveOfAGap : public DrawnEpisode {
 public:
  explicit MoveOfAGap(StormDraft& draft) : DrawnEpisode(draft, "gap") {}

  void after_healing() override {
    await_voters();
    const Bytes key = "\xfe gap";
    GroupId source;
    change_shards(kv::SplitShard{key});
    achieve(kLeader, "no gap was stored", [&](Node& node, Deadline deadline) {
      source = node.coordinator().group_of(key);
      const kv::Row row = kv::Gaps{{{key, key + '\0'}}}.to_row();
      kv::GroupClient& groups = node.coordinator().client();
      return groups.execute(source, {"gap", {}, {{row.key, row.value.value}}}, deadline)
          .has_value();
    });
    for (const NodeId id : nodes()) {
      achieve(id, "a node did not report the gap", [](Node& node, Deadline) {
        node.recovery().losses().watch();
        return !node.recovery().losses().problem().empty();
      });
    }
    change_shards(kv::MoveShard{key, GroupId(1 - source.value)});
    achieve(kLeader, "the shard did not move", [&](Node& node, Deadline) {
      return node.coordinator().group_of(key) != source && !node.coordinator().shards().move();
    });
  }
};

TEST(FalseAlarmsTest, TheOperatorAcceptsGapsThatHoldUpAMove) {
  const RunResult result = run_plainly([](RunContext& context) {
    StormDraft draft(context, two_groups_without_faults(),
                     {.odds = {{"damaged_pages"}, {"recovery"}}});
    draft.add_episode<MoveOfAGap>();
    draft.run();
  });
  EXPECT_EQ(alarm_of(result), "");
  EXPECT_TRUE(result.reached.contains("damage: a move waited until gaps were accepted"));
}

}  // namespace
}  // namespace keelson::scenarios
