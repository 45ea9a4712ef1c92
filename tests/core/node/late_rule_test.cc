// The workload of lifecycle rules, when a change that got no answer takes effect in its last look.
#include <gtest/gtest.h>

#include "scenarios/node/workloads/s3_calendar_workload.h"
#include "tests/core/node/world_of_nodes.h"

namespace keelson {
namespace {

using namespace std::chrono_literals;

TEST(LateRuleTest, TheClientSetsItsLastRuleAgain) {
  NodeConfig config = scenarios::scenario_config(3, 1);
  config.s3_collect_interval = 100ms;
  WorldOfNodes nodes(config);
  sim::World& world = nodes.world();
  scenarios::Report report;
  const scenarios::BatchHolds holds(world);
  scenarios::S3ExpiryWorkload workload(world, report, holds);
  workload.start();
  world.run_for(4s);

  const sim::Machine& writer = world.machine("v1");
  const auto hold_requests = [&] {
    for (const sim::Machine* const node : nodes.cluster().machines()) {
      world.network().hold(writer, *node);
    }
    return false;
  };
  (void)world.run_until(hold_requests, world.now() + 20s);
  workload.stop();
  workload.settle();
  const std::int64_t last_day = workload.calendar().today();
  const auto is_last_rule_set = [&] { return workload.calendar().today() > last_day + 100; };
  ASSERT_TRUE(world.run_until(is_last_rule_set, world.now() + 20s));
  for (const sim::Machine* const node : nodes.cluster().machines()) {
    world.network().release(writer, *node);
  }

  EXPECT_TRUE(world.run_until([&] { return workload.has_stopped(); }, world.now() + 20s));
  EXPECT_TRUE(report.reached_counts().contains("s3 expiry: a late change replaced the last rule"));
  EXPECT_FALSE(report.failure().has_value());
  for (const auto& machine : world.machines()) machine->kill();
}

}  // namespace
}  // namespace keelson
