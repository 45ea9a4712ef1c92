// What clients see of an outage between the nodes, and of other everyday trouble, with the default
// timeouts.
#include <gtest/gtest.h>

#include <deque>

#include "scenarios/programs/protocols/http/http_client.h"
#include "sim/disk/sim_disk.h"
#include "tests/core/node/world_of_nodes.h"

namespace keelson::scenarios::ordinary_trouble_test {

using namespace std::chrono_literals;

NodeConfig with_default_timeouts() {
  NodeConfig config = scenario_config(3, 1);
  config.heartbeat_interval = NodeConfig().heartbeat_interval;
  config.election_timeout = NodeConfig().election_timeout;
  config.request_timeout = NodeConfig().request_timeout;
  config.timestamps_ahead = NodeConfig().timestamps_ahead;
  return config;
}

class OrdinaryTroubleTest : public testing::Test {
 protected:
  struct Call {
    int status = -1;  // It is 0 without a whole response.
    Duration took = {};
  };

  OrdinaryTroubleTest() { EXPECT_EQ(finish(begin(leader_, {"PUT", "/data"})).status, 200); }

  sim::Machine& machine(std::size_t number) { return nodes_.cluster().machine(number); }

  // The client is on the node's own machine, so no fault of the network cuts it off.
  const Call& begin(std::size_t number, const HttpRequest& request, const Manners& manners = {}) {
    Call& call = calls_.emplace_back();
    machine(number).spawn("client", [&call, number, request, manners](Env& env) {
      HttpClient client(env.network, env.scheduler, Cluster::address(number, kS3Port));
      const Instant begun = env.clock.now();
      const CallResult result = client.call(request, Deadline::in(env.clock, 60s), manners);
      call = {result.end == CallResult::End::answered ? result.response.status : 0,
              env.clock.now() - begun};
    });
    return call;
  }
  const Call& finish(const Call& call) {
    CHECK(nodes_.world().run_until([&] { return call.status >= 0; }, nodes_.world().now() + 70s));
    return call;
  }

  std::deque<Call> calls_;
  WorldOfNodes nodes_{with_default_timeouts()};
  const std::size_t leader_ = nodes_.elect();
  const std::size_t follower_ = leader_ % 3 + 1;
};

TEST_F(OrdinaryTroubleTest, AShortOutageEndsNoRequestAndNoTransfer) {
  const Bytes large(6 << 20, 'l');
  ASSERT_EQ(finish(begin(leader_, {"PUT", "/data/large", {}, large})).status, 200);
  const Manners sender{
      .kind = Manners::Kind::slow_sender, .pause = 100ms, .piece_bytes = 256 << 10};
  const Manners trickler{.kind = Manners::Kind::slow_sender, .pause = 100ms, .piece_bytes = 1000};
  const Manners reader{.kind = Manners::Kind::slow_reader, .pause = 2ms, .piece_bytes = 4 << 10};
  std::vector<const Call*> transfers;
  for (const std::size_t number : {leader_, follower_}) {
    transfers.push_back(&begin(number, {"PUT", "/data/long", {}, large}, sender));
    transfers.push_back(&begin(number, {"PUT", "/data/slow", {}, Bytes(15'000, 's')}, trickler));
    transfers.push_back(&begin(number, {"GET", "/data/large"}, reader));
  }
  nodes_.run_for(700ms);
  for (const std::size_t number : {1, 2, 3}) nodes_.world().network().isolate(machine(number));
  const Call& not_begun = begin(leader_, {"GET", "/data/large"});
  nodes_.run_for(6500ms);
  nodes_.world().network().heal_all();
  EXPECT_EQ(finish(not_begun).status, 200);
  for (const Call* const transfer : transfers) {
    EXPECT_EQ(finish(*transfer).status, 200);
    EXPECT_GT(transfer->took, 7s);
  }
}

// The followers commit what the leader can neither store nor apply.
TEST_F(OrdinaryTroubleTest, ALeaderWhoseDiskHangsHoldsNoRequestAtAnyNode) {
  ASSERT_EQ(finish(begin(leader_, {"PUT", "/data/note", {}, "1"})).status, 200);
  machine(leader_).disk().stick();
  std::vector<const Call*> calls;
  for (int round = 0; round < 20; ++round) {
    for (const std::size_t number : {leader_, follower_}) {
      calls.push_back(&begin(number, {"PUT", "/data/note", {}, "2"}));
      calls.push_back(&begin(number, {"GET", "/data/note"}));
    }
    nodes_.run_for(250ms);
  }
  for (const Call* const call : calls) {
    EXPECT_EQ(finish(*call).status, 200);
    EXPECT_LT(call->took, 8s);
  }
}

TEST_F(OrdinaryTroubleTest, ANodeThatWaitsForAPortIsAbsent) {
  for (const int port : {kDynamodbPort, kAdminPort}) {
    machine(follower_).kill();
    nodes_.cluster().start();
    bool is_held = true;
    machine(follower_).spawn("another program", [&](Env& env) {
      const auto holder = env.network.listen(Cluster::address(follower_, port));
      EXPECT_TRUE(holder.has_value());
      while (is_held) env.scheduler.sleep_for(100ms);
    });
    nodes_.run_for(6s);
    EXPECT_EQ(finish(begin(follower_, {"GET", "/healthz/ready"})).status, 0);
    EXPECT_FALSE(nodes_.cluster().node(leader_)->raft().reaches_all_members(GroupId(0)));
    is_held = false;
    nodes_.run_for(6s);
    EXPECT_EQ(finish(begin(follower_, {"GET", "/healthz/ready"})).status, 200);
  }
}

}  // namespace keelson::scenarios::ordinary_trouble_test
