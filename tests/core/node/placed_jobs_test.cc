// Background jobs start at once although the node that runs them has no replica of their rows.
#include <gmock/gmock.h>

#include "core/placement/placement.h"
#include "core/s3/store/outbox.h"
#include "core/sqs/store/queue_keys.h"
#include "scenarios/programs/protocols/http/http_client.h"
#include "tests/core/node/world_of_nodes.h"

namespace keelson {
namespace {

using namespace std::chrono_literals;
using testing::HasSubstr;

// One machine with two cores: each group has one replica, on one of the two nodes.
class PlacedJobsTest : public testing::Test {
 protected:
  static constexpr std::size_t kLeader = 1;
  static constexpr const char* kArn = "arn:aws:sqs:us-east-1:000000000000:";

  // The planner decides where the queues' catalogue lies, so this looks for a number of groups
  // with which the leader of the default group has no replica of it.
  void SetUp() override {
    for (std::size_t groups = 1; groups <= 8; ++groups) {
      place(groups);
      if (!is_heard(api::sqs::move_task_keys().from)) return;
    }
    FAIL() << "the leader always has the catalogue";
  }

  void place(std::size_t groups) {
    NodeConfig config = scenarios::scenario_config(1, groups);
    config.cores = 2;
    nodes_.emplace(config);
    client_ = &nodes_->world().add_machine("client");
    nodes_->run_for(2s);
    ASSERT_TRUE(nodes_->on(kLeader, [](Node& node) {
      const placement::Configure order{.is_on = true, .replicas = 1};
      return node.placement().change(order, Deadline::never());
    }));
    nodes_->run_for(30s);
  }

  bool is_heard(const Bytes& key) {
    return nodes_->cluster().node(kLeader)->coordinator().hears_of(key);
  }

  Bytes call(int port, const scenarios::HttpRequest& request) {
    scenarios::CallResult result;
    client_->start([&](Env& env) {
      scenarios::HttpClient http(env.network, env.scheduler, scenarios::Cluster::address(1, port));
      result = http.call(request, Deadline::in(env.clock, 5s));
    });
    CHECK(nodes_->world().run_until([&] { return !client_->is_running(); },
                                    nodes_->world().now() + 10s));
    EXPECT_EQ(result.response.status, 200) << result.response.body;
    return result.response.body;
  }
  Bytes sqs(const std::string& action, std::string body) {
    std::ranges::replace(body, '\'', '"');
    return call(scenarios::kSqsPort,
                {"POST", "/", {{"X-Amz-Target", "AmazonSQS." + action}}, body});
  }
  void put(const std::string& target, const Bytes& body = {}) {
    call(scenarios::kS3Port, {"PUT", target, {}, body});
  }

  std::optional<WorldOfNodes> nodes_;
  sim::Machine* client_ = nullptr;
};

TEST_F(PlacedJobsTest, ARedriveMovesAndADeletedQueueFreesItsSpace) {
  const std::string dead = std::string(kArn) + "dead";
  sqs("CreateQueue", "{'QueueName':'dead'}");
  sqs("CreateQueue", R"({'QueueName':'jobs','Attributes':{'RedrivePolicy':
      '{\'maxReceiveCount\':1,\'deadLetterTargetArn\':\')" +
                         dead + R"(\'}'}})");
  // The periodic look comes every 10 s, so it cannot explain two quick rounds.
  for (int round = 0; round < 2; ++round) {
    sqs("SendMessage", "{'QueueUrl':'dead','MessageBody':'again'}");
    nodes_->run_for(1s);
    sqs("StartMessageMoveTask", "{'SourceArn':'" + dead + "','DestinationArn':'" + kArn + "jobs'}");
    nodes_->run_for(1s);
    EXPECT_THAT(sqs("ListMessageMoveTasks", "{'SourceArn':'" + dead + "'}"),
                HasSubstr("COMPLETED"));
  }
  sqs("DeleteQueue", "{'QueueUrl':'jobs'}");
  nodes_->run_for(1s);
  const auto remains = nodes_->on(kLeader, [](Node& node) {
    const kv::KeyRange range = api::sqs::left_behind_keys();
    const Deadline deadline = Deadline::in(node.coordinator().scheduler().clock(), 5s);
    const auto reply = node.coordinator().scan({range.from, range.to}, deadline);
    EXPECT_TRUE(reply.has_value()) << reply.error().message;
    return reply ? reply->rows.size() : 0;
  });
  EXPECT_EQ(remains, 0U);
}

TEST_F(PlacedJobsTest, EventsArriveAtOnce) {
  std::string bucket = "photos";
  while (bucket.size() < 60 && is_heard(api::s3::event_rows(bucket).from)) bucket += 's';
  ASSERT_FALSE(is_heard(api::s3::event_rows(bucket).from));
  sqs("CreateQueue", "{'QueueName':'uploads'}");
  put("/" + bucket);
  put("/" + bucket + "?notification",
      std::string("<NotificationConfiguration><QueueConfiguration><Queue>") + kArn +
          "uploads</Queue><Event>s3:ObjectCreated:*</Event></QueueConfiguration>"
          "</NotificationConfiguration>");
  for (const std::string key : {"first-key", "second-key"}) {
    put("/" + bucket + "/" + key, "x");
    nodes_->run_for(500ms);
    EXPECT_THAT(sqs("ReceiveMessage", "{'QueueUrl':'uploads','MaxNumberOfMessages':10}"),
                HasSubstr(key));
  }
}

}  // namespace
}  // namespace keelson
