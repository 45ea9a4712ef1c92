#include <keelson/test.h>

#include "scenarios/node/cluster/cluster.h"
#include "scenarios/protocols/http/http_client.h"

using namespace keelson;
using namespace keelson::scenarios;
using namespace std::chrono_literals;

// Tries the nodes in turn, until one gives a definite answer.
HttpResponse call_s3(Env& env, const HttpRequest& request) {
  for (std::size_t attempt = 0;; ++attempt, env.scheduler.sleep_for(50ms)) {
    HttpClient client(env.network, env.scheduler, Cluster::address(attempt % 3 + 1, kS3Port));
    const CallResult result = client.call(request, Deadline::in(env.clock, 1s));
    if (result.end == CallResult::End::answered && result.response.status < 500) {
      return result.response;
    }
  }
}

KEELSON_PROPERTY(Cluster, KeepsAnAcknowledgedObject, (const std::string& value)) {
  const std::vector kinds = {FaultKind::crash, FaultKind::crash_all, FaultKind::partition};
  Cluster cluster(context.world, scenario_config(/*nodes=*/3, /*groups=*/1));
  cluster.start();
  Nemesis nemesis(context.world, {.nodes = cluster.machines()}, *fault_plans(3, {.kinds = kinds}));
  context.run_for(1s);
  nemesis.start();

  sim::Machine& client = context.world.add_machine("client");
  client.start([&](Env& env) {
    call_s3(env, {.method = "PUT", .target = "/bucket"});
    ASSERT_EQ(call_s3(env, {.method = "PUT", .target = "/bucket/key", .body = value}).status, 200);
    env.scheduler.sleep_for(2s);
    EXPECT_EQ(call_s3(env, {.target = "/bucket/key"}).body, value);
  });
  context.demand("read", "the client did not finish", 60s, [&] { return !client.is_running(); });
}
