#include <keelson/test.h>

#include "election.h"

using namespace keelson::scenarios;

const std::vector<Address> kNodes = {"n1:80", "n2:80", "n3:80"};

std::vector<sim::Machine*> start_nodes(sim::World& world) {
  std::vector<sim::Machine*> machines;
  for (unsigned self = 0; self < 3; ++self) {
    machines.push_back(&world.add_machine("n" + std::to_string(self + 1)));
    machines.back()->start([self](Env& env) { Election(env, kNodes, self).run(); });
  }
  return machines;
}

KEELSON_TEST(Election, ElectsOneLeader) {
  start_nodes(context.world);
  context.run_for(1s);
  int leaders = 0;
  context.world.add_machine("balancer").start([&](Env& env) {
    for (const Address& node : kNodes) leaders += ask(env, node, "GET /leader", 1s).status == 200;
  });
  context.run_for(1s);
  EXPECT_EQ(leaders, 1);
}

KEELSON_PROPERTY(Election, AStaleLeaderNeverAnswers200, ()) {
  const std::vector kinds = {FaultKind::isolate, FaultKind::crash, FaultKind::pause};
  const auto plan = *fault_plans(3, {.kinds = kinds}).as("plan");
  const auto probes = *workloads(one_of(kNodes)).as("probes");

  Nemesis nemesis(context.world, {.nodes = start_nodes(context.world)}, plan);
  nemesis.start();
  context.world.add_machine("balancer").start([&](Env& env) {
    const Instant start = env.clock.now();
    unsigned latest_term = 0;
    for (const Request<Address>& probe : probes) {
      env.scheduler.sleep_until(start + probe.at);
      const Reply reply = ask(env, probe.operation, "GET /leader", 400ms);
      if (reply.status != 200) continue;
      ASSERT_GE(reply.term, latest_term) << probe.operation << " is a stale leader";
      latest_term = reply.term;
    }
  });
  context.run_for(4s);
}
