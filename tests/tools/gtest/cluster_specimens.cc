// Tests of Keelson's own cluster as users write them. test_cluster.py checks what they print.
#include "tools/gtest/cluster.h"

namespace keelson::scenarios {
namespace {

using namespace std::chrono_literals;

KEELSON_TEST(Fails, NoLeaderEverChanges) {
  ClusterStorm storm(context,
                     {.draws_parts = false,
                      .faults = {.span = 2s, .kinds = {FaultKind::kill}, .bad_conditions = false},
                      .configure = [](NodeConfig& config) { config.group_count = 1; }});
  storm.add_invariant("one leader",
                      [&] { return storm.is_healed() || storm.reigns().size() == 1; });
  storm.run();
}

KEELSON_TEST(Fails, NoKeyIsAboveSix) {
  ClusterStorm storm(
      context, {.voters = 1, .with = {"KEYS"}, .draws_parts = false, .faults = {.span = 500ms}});
  storm.add_workload(rc::gen::inRange(0, 100), [](ClusterClient& client, int key) {
    (void)client.get_object("mine", std::to_string(key));
    EXPECT_LE(key, 6);
  });
  storm.run();
}

KEELSON_TEST(Fails, BareCluster) {
  context.world.add_machine("first");
  Cluster cluster(context.world, scenario_config(3, 1));
  cluster.start();
  context.run_for(1s);
  ADD_FAILURE();
}

KEELSON_TEST(Fails, NeverRun) {
  const ClusterStorm storm(context);
}

KEELSON_TEST(Fails, UnknownPart) {
  ClusterStorm(context, {.with = {"meteor"}}).run();
}

KEELSON_TEST(Fails, PartsThatDoNotFit) {
  ClusterStorm(context, {.voters = 1, .with = {"recovery"}}).run();
}

KEELSON_TEST(Fails, TooManyVoters) {
  ClusterStorm(context, {.voters = 6}).run();
}

KEELSON_TEST(Fails, EndlessClient) {
  ClusterStorm storm(context, {.voters = 1, .draws_parts = false});
  storm.add_client([](ClusterClient& client) { client.sleep_for(1h); });
  storm.run();
}

KEELSON_TEST(Passes, ABareNemesisFindsTheLeader) {
  Cluster cluster(context.world, scenario_config(5, 1));
  cluster.start();
  context.run_for(2s);
  FaultPlan plan;
  plan.actions = {
      {.kind = FaultKind::pause, .duration = 1s, .targets = {4}, .aims_at_leader = true}};
  Nemesis nemesis(context.world, {.nodes = cluster.machines()}, plan);
  nemesis.start();
  context.run_for(100ms);
  for (std::size_t node = 1; node <= cluster.size(); ++node) {
    EXPECT_EQ(cluster.machine(node).is_paused(), cluster.node(node)->coordinator().is_leader());
  }
  context.run_for(2s);
}

}  // namespace
}  // namespace keelson::scenarios
