// The admin listeners of three whole nodes in a simulated world, asked over HTTP: what they know of
// each other, and what all of them must agree on.
#include <gtest/gtest.h>

#include <boost/json.hpp>

#include "core/recovery/recovery.h"
#include "core/transport/handshake.h"
#include "scenarios/programs/protocols/http/http_client.h"
#include "tests/core/node/world_of_nodes.h"

namespace keelson {
namespace {

using namespace std::chrono_literals;
using Json = boost::json::value;

constexpr const char* kToken = "a token of thirty-two bytes or more";

NodeConfig config_with_operators() {
  NodeConfig config = scenarios::scenario_config(3, 1);
  config.election_timeout = 1500ms;  // A node that hangs stays connected for twice as long.
  config.admin_token = kToken;
  config.admin_keys = {.operators = {{"alice", {"wonderland", AdminRole::full}}},
                       .session_key = Bytes(kSessionKeyBytes, 'k'),
                       .previous_session_key = {}};
  return config;
}

class WholeNodesTest : public testing::Test {
 protected:
  struct Answer {
    int status = 0;
    std::vector<scenarios::HttpField> headers;
    Json body;
  };

  WholeNodesTest() { nodes_.elect(); }

  Answer ask(std::size_t number, const std::string& method, const std::string& endpoint,
             const std::string& body = "") {
    std::optional<scenarios::CallResult> called;
    nodes_.cluster().machine(number).spawn("operator", [&](Env& env) {
      scenarios::HttpClient client(env.network, env.scheduler,
                                   scenarios::Cluster::address(number, scenarios::kAdminPort));
      scenarios::HttpRequest request;
      request.method = method;
      request.target = "/admin/api/v1/" + endpoint;
      if (!body.empty()) request.headers.push_back({"Content-Type", "application/json"});
      if (!session_.empty()) {
        request.headers.push_back(
            {"Cookie", "admin_session=" + session_ + "; admin_csrf=" + csrf_});
        request.headers.push_back({"X-Admin-CSRF", csrf_});
      }
      if (!token_.empty()) request.headers.push_back({"Authorization", "Bearer " + token_});
      request.body = body;
      called = client.call(request, Deadline::in(env.clock, 15s));
    });
    CHECK(nodes_.world().run_until([&] { return called.has_value(); }, nodes_.world().now() + 20s));
    EXPECT_EQ(called->end, scenarios::CallResult::End::answered) << called->why;
    const auto& response = called->response;
    Answer answer{.status = response.status, .headers = {}, .body = {}};
    for (const auto& header : response.headers)
      answer.headers.push_back({header.name, header.value});
    if (!response.body.empty()) answer.body = boost::json::parse(response.body);
    return answer;
  }

  void log_in(std::size_t number) {
    const Answer answer =
        ask(number, "POST", "auth/login", R"({"access_key":"alice","secret_key":"wonderland"})");
    EXPECT_EQ(answer.status, 200);
    for (const auto& header : answer.headers) {
      const std::string value = header.value.substr(0, header.value.find(';'));
      if (value.starts_with("admin_session=")) session_ = value.substr(value.find('=') + 1);
      if (value.starts_with("admin_csrf=")) csrf_ = value.substr(value.find('=') + 1);
    }
  }

  std::size_t follower() { return nodes_.leader() == 1 ? 2 : 1; }

  WorldOfNodes nodes_{config_with_operators()};
  std::string token_;
  std::string session_;
  std::string csrf_;
};

TEST_F(WholeNodesTest, ASessionOfOneNodeHoldsOnAllAndEndsOnAll) {
  log_in(1);
  for (std::size_t number = 1; number <= 3; ++number) {
    EXPECT_EQ(ask(number, "GET", "cluster").status, 200) << number;
  }
  EXPECT_EQ(ask(2, "POST", "auth/logout", "{}").status, 204);
  nodes_.run_for(1s);
  for (std::size_t number = 1; number <= 3; ++number) {
    EXPECT_EQ(ask(number, "GET", "cluster").status, 401) << number;
  }
}

// Answers each call as a member of an older release does, up to the end of its handshake.
void greet_as_older_release(Env& env, const raft::Hello& hello) {
  const auto listener =
      env.network.listen(scenarios::Cluster::address(hello.id.value, scenarios::kRaftPort));
  const auto accepts_all = [](const raft::Hello&) { return Result<void>(); };
  while (true) {
    auto connection = (*listener)->accept(Deadline::never());
    if (!connection) continue;
    const Deadline deadline = Deadline::in(env.clock, 1s);
    const auto session =
        raft::accept_with_secrets(*std::move(connection), hello, {}, accepts_all, deadline);
    if (!session) continue;
    // The outlook of 0.11.0 has five numbers, which follow the two of the mark.
    Bytes frame;
    raft::append_frame(frame, raft::FrameKind::recall, {}, Bytes(7 * sizeof(std::uint64_t), '\0'));
    (void)session->connection->write(frame, deadline);
    env.scheduler.sleep_for(50ms);
  }
}

TEST_F(WholeNodesTest, ANodeBesideOlderReleasesNamesThemAndBeginsNoRecovery) {
  token_ = kToken;  // A session gives no orders without a majority.
  const auto said = [&](const char* method, const char* endpoint, const char* body = "") {
    return boost::json::serialize(ask(3, method, endpoint, body).body);
  };
  const char* const order = R"({"accept_data_loss":["g0"],"lost":["n1","n2"]})";
  const Node& refused = *nodes_.cluster().node(3);
  for (const auto& [protocol, release] : {std::pair(12U, "0.11.0"), {11U, "0.9.0 or 0.10.0"}}) {
    for (const std::size_t number : {1, 2}) {
      const raft::Hello hello{.version_min = 1,
                              .version_max = protocol,
                              .id = NodeId(number),
                              .incarnation = Incarnation(number),
                              .nonce = Bytes(16, 'n'),
                              .cluster_id = refused.config().cluster_id,
                              .cluster = refused.cluster(),
                              .run = raft::RunId(number)};
      nodes_.cluster().machine(number).kill();
      nodes_.cluster().machine(number).start(
          [hello](Env& env) { greet_as_older_release(env, hello); });
    }
    nodes_.run_for(20s);
    const std::string cause = std::string("n1 runs ") + release;
    const std::string overview = said("GET", "overview");
    EXPECT_TRUE(overview.contains(R"("code":"release","text":")" + cause)) << overview;
    EXPECT_FALSE(overview.contains("keelsonctl recover")) << overview;
    EXPECT_FALSE(overview.contains("does not answer")) << overview;
    for (const std::string& answer : {said("GET", "recovery"), said("POST", "recovery", order)})
      EXPECT_TRUE(answer.contains(cause) && !answer.contains("ways")) << answer;
    EXPECT_TRUE(nodes_.cluster().node(3)->recovery().epochs().known().empty());
  }
  // Once they have stopped, they may be lost like any other nodes.
  for (const std::size_t number : {1, 2}) nodes_.cluster().machine(number).kill();
  nodes_.run_for(20s);
  EXPECT_TRUE(said("GET", "overview").contains("keelsonctl recover"));
  EXPECT_EQ(ask(3, "POST", "recovery", order).status, 200);
}

TEST_F(WholeNodesTest, AFollowerForwardsAVerbInTheNameOfWhoHasLoggedIn) {
  log_in(follower());
  const std::size_t asked = follower();
  const std::size_t target = 6 - nodes_.leader() - asked;
  const Answer answer = ask(asked, "POST", "cluster/groups/g0/transfer",
                            R"({"target":"n)" + std::to_string(target) + "\"}");
  EXPECT_EQ(answer.status, 200) << boost::json::serialize(answer.body);
  EXPECT_EQ(nodes_.elect(), target);
  // Both nodes have a record of it, and whoever is asked shows them as one.
  const Answer audit = ask(target, "GET", "audit?operation=transfer&who=alice");
  ASSERT_EQ(audit.body.at("records").as_array().size(), 1u) << boost::json::serialize(audit.body);
  EXPECT_EQ(audit.body.at("records").at(0).at("forwarded_from").as_string(),
            "n" + std::to_string(asked));
  EXPECT_TRUE(audit.body.at("silent").as_array().empty());
}

TEST_F(WholeNodesTest, TheOverviewSeesThatEverybodyReachesEverybody) {
  log_in(1);
  const Answer answer = ask(1, "GET", "overview");
  EXPECT_TRUE(answer.body.at("well").as_bool()) << boost::json::serialize(answer.body);
  ASSERT_EQ(answer.body.at("nodes").as_array().size(), 3u);
  for (const Json& node : answer.body.at("nodes").as_array()) {
    EXPECT_EQ(node.at("seen_by").as_object().size(), 2u);
    for (const auto& seen : node.at("seen_by").as_object()) {
      EXPECT_TRUE(seen.value().is_int64()) << boost::json::serialize(node);
    }
    EXPECT_TRUE(node.at("disk_free").is_number());
  }
}

TEST_F(WholeNodesTest, TheOverviewNamesANodeThatIsGone) {
  log_in(1);
  const std::size_t victim = nodes_.leader() == 3 ? 2 : 3;
  nodes_.cluster().machine(victim).crash();
  nodes_.run_for(2s);
  const Answer answer = ask(1, "GET", "overview");
  EXPECT_FALSE(answer.body.at("well").as_bool());
  const Json& reason = answer.body.at("reasons").at(0);
  EXPECT_EQ(reason.at("code"), "unreachable");
  EXPECT_EQ(reason.at("node").as_string(), "n" + std::to_string(victim));
}

TEST_F(WholeNodesTest, TheOverviewBlamesOnlyTheNodeThatHangs) {
  for (const bool leader_hangs : {false, true}) {
    const std::size_t leader = nodes_.elect();
    const std::size_t victim = leader_hangs ? leader : leader % 3 + 1;
    const std::size_t asked = victim % 3 + 1;
    log_in(asked);
    EXPECT_EQ(ask(asked, "GET", "cluster").status, 200);
    nodes_.cluster().machine(victim).pause();
    const Json overview = ask(asked, "GET", "overview").body;
    const auto& reasons = overview.at("reasons").as_array();
    ASSERT_EQ(reasons.size(), 1u) << boost::json::serialize(reasons);
    EXPECT_TRUE(reasons[0].at("text").as_string().starts_with("n" + std::to_string(victim) +
                                                              " does not answer."));
    EXPECT_TRUE(overview.at("nodes").at(victim - 1).at("draining").is_null());
    nodes_.cluster().machine(victim).resume();
    nodes_.run_for(10s);
  }
}

TEST_F(WholeNodesTest, WhatTheAdminListenerWritesTheDataListenersRead) {
  log_in(follower());
  EXPECT_EQ(ask(follower(), "POST", "s3/buckets", R"({"bucket_name":"photos"})").status, 201);
  EXPECT_EQ(ask(nodes_.leader(), "GET", "s3/buckets/photos").status, 200);
  EXPECT_EQ(ask(follower(), "POST", "dynamo/tables",
                R"({"table_name":"people","partition_key":{"name":"id","type":"S"}})")
                .status,
            201);
  EXPECT_EQ(ask(nodes_.leader(), "GET", "dynamo/tables").body.at("tables").at(0), "people");
}

TEST_F(WholeNodesTest, WhatOneNodeWasAskedForIsInTheHeatMapOfAll) {
  log_in(follower());
  EXPECT_EQ(ask(follower(), "POST", "sqs/queues", R"({"queue_name":"jobs"})").status, 201);
  EXPECT_EQ(ask(follower(), "POST", "sqs/queues/jobs/messages", R"({"body":"x"})").status, 201);
  EXPECT_EQ(ask(nodes_.leader(), "GET", "sqs/queues/jobs").body.at("visible"), 1);
  const Json matrix = ask(nodes_.leader(), "GET", "keyviz/matrix").body;
  EXPECT_TRUE(matrix.at("silent").as_array().empty());
  ASSERT_EQ(matrix.at("ranges").as_array().size(), 1u) << boost::json::serialize(matrix);
  EXPECT_EQ(matrix.at("ranges").at(0).at("name"), "jobs");
}

constexpr const char* kItem = "eyJpZCI6eyJTIjoiYSJ9fQ";  // {"id":{"S":"a"}}

TEST_F(WholeNodesTest, EveryPathSaysWhichMethodsItTakes) {
  log_in(1);
  const std::string item = std::string("dynamo/tables/t/items/") + kItem;
  for (const auto& [endpoint, allowed] : std::vector<std::pair<std::string, std::string>>{
           {"auth/login", "POST"},
           {"auth/logout", "POST"},
           {"overview", "GET, HEAD"},
           {"cluster", "GET, HEAD"},
           {"cluster/groups/g0", "GET, HEAD"},
           {"cluster/groups/g0/transfer", "POST"},
           {"cluster/groups/g0/snapshot", "POST"},
           {"cluster/shards", "GET, HEAD"},
           {"cluster/shards/split", "POST"},
           {"cluster/drain", "POST"},
           {"cluster/backup", "GET"},
           {"dynamo/tables", "GET, HEAD, POST"},
           {"dynamo/tables/t", "GET, HEAD, DELETE"},
           {"dynamo/tables/t/items", "GET, HEAD"},
           {item, "GET, HEAD, PUT, DELETE"},
           {"s3/buckets", "GET, HEAD, POST"},
           {"s3/buckets/b", "GET, HEAD, DELETE"},
           {"s3/buckets/b/acl", "PUT"},
           {"s3/buckets/b/objects", "GET, HEAD"},
           {"s3/buckets/b/objects/YQ", "GET, HEAD, PUT, DELETE"},
           {"sqs/queues", "GET, HEAD, POST"},
           {"sqs/queues/q", "GET, HEAD, DELETE"},
           {"sqs/queues/q/attributes", "PUT"},
           {"sqs/queues/q/messages", "GET, HEAD, POST, DELETE"},
           {"sqs/queues/q/redrive", "POST, DELETE"},
           {"keyviz/matrix", "GET, HEAD"},
           {"keyviz/hotkeys", "GET, HEAD"},
           {"audit", "GET, HEAD"},
           {"events", "GET, HEAD"}}) {
    const Answer answer = ask(1, "PATCH", endpoint, "{}");
    EXPECT_EQ(answer.status, 405) << endpoint;
    EXPECT_EQ(answer.body.at("error"), "method_not_allowed") << endpoint;
    std::string said;
    for (const auto& header : answer.headers) {
      if (header.name == "Allow") said = header.value;
    }
    EXPECT_EQ(said, allowed) << endpoint;
  }
}

TEST_F(WholeNodesTest, ABadBodyIsCalledSoByEveryPathThatTakesJson) {
  log_in(1);
  const std::string deep = R"({"x":)" + std::string(200, '[') + std::string(200, ']') + "}";
  const std::string item = std::string("dynamo/tables/t/items/") + kItem;
  for (const auto& [method, endpoint] :
       std::vector<std::pair<std::string, std::string>>{{"POST", "cluster/groups/g0/transfer"},
                                                        {"POST", "cluster/groups/g0/learners"},
                                                        {"POST", "cluster/groups/g0/promote"},
                                                        {"POST", "cluster/groups/g0/demote"},
                                                        {"POST", "cluster/groups/g0/remove"},
                                                        {"POST", "cluster/groups/g0/replace"},
                                                        {"POST", "cluster/groups/g0/snapshot"},
                                                        {"POST", "cluster/shards/split"},
                                                        {"POST", "cluster/shards/move"},
                                                        {"POST", "cluster/drain"},
                                                        {"POST", "dynamo/tables"},
                                                        {"PUT", item},
                                                        {"POST", "s3/buckets"},
                                                        {"PUT", "s3/buckets/b/acl"},
                                                        {"POST", "sqs/queues"},
                                                        {"PUT", "sqs/queues/q/attributes"},
                                                        {"POST", "sqs/queues/q/messages"},
                                                        {"POST", "sqs/queues/q/redrive"}}) {
    for (const std::string& body : {std::string(R"({"x":1})"), std::string("{} {}"),
                                    std::string("{\"x\":\"\0\"}", 9), deep}) {
      const Answer answer = ask(1, method, endpoint, body);
      EXPECT_EQ(answer.status, 400) << endpoint << ' ' << body;
      EXPECT_EQ(answer.body.at("error"), "invalid_body") << endpoint << ' ' << body;
    }
    const bool has_content = endpoint == item || endpoint.ends_with("/messages");
    const std::string large(has_content ? 4 << 20 : 64 << 10, 'x');
    const Answer refused = ask(1, method, endpoint, R"({"x":")" + large + "\"}");
    EXPECT_EQ(refused.status, 413) << endpoint;
    EXPECT_EQ(refused.body.at("error"), "payload_too_large") << endpoint;
  }
}

}  // namespace
}  // namespace keelson
