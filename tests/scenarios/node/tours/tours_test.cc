// Tours against a calm cluster: the built-in ones pass, and a wrong answer fails the run.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "scenarios/base/scenario.h"
#include "scenarios/node/cluster/cluster.h"
#include "scenarios/node/tours/tour_client.h"
#include "scenarios/node/tours/tour_text.h"
#include "scenarios/node/tours/tour_workload.h"

namespace keelson::scenarios::tours {
namespace {

using std::chrono::seconds;
using testing::HasSubstr;

NodeConfig config_for(const TourOptions& options) {
  NodeConfig config = scenario_config(options.nodes, 2);
  if (options.root) config.credentials.add(options.root->access_key, options.root->secret_key);
  config.admin_token = options.admin_token;
  config.s3_part_bytes_min = 32;
  return config;
}

struct CalmCluster {
  explicit CalmCluster(TourOptions given) : options(std::move(given)) {
    cluster.set_flags([port = options.shared_port](NodeConfig& config) {
      if (port) config.shared_listen = Cluster::address(config.node_id.value, *port);
    });
    cluster.start();
    world.run_for(seconds(3));
  }

  void with_client(const std::function<void(TourClient&)>& work) {
    sim::Machine& machine = world.add_machine("client");
    const sim::TrueTime never = sim::TrueTime::end();
    bool is_done = false;
    machine.start([&](Env& env) {
      TourClient client(world, report, options, env, machine, never);
      work(client);
      is_done = true;
    });
    EXPECT_TRUE(world.run_until([&] { return is_done; }, world.now() + seconds(3600)));
    stop_machines(world);
  }

  TourOptions options;
  sim::Choices choices{1};
  sim::World world{choices};
  Report report;
  Cluster cluster{world, config_for(options)};
};

TEST(Tours, AllPassInACalmCluster) {
  for (const auto& root : {std::optional<S3Keys>(), std::optional(S3Keys{"root", "secret"})}) {
    CalmCluster calm({.root = root,
                      .admin_token = "the-admin-token-of-this-test",
                      .shared_port = 4566,
                      .has_small_parts = true});
    calm.report.set_excuse([](const Failure& failure) {
      ADD_FAILURE() << failure.message;
      return true;
    });
    calm.with_client([&](TourClient& client) {
      for (const Tour* const tour : tours_for(calm.options)) {
        EXPECT_TRUE(client.run(*tour, {})) << tour->name << ": " << client.last_failure();
      }
    });
  }
}

TEST(Tours, EachKindOfWrongAnswerFailsTheRun) {
  for (const std::string demand :
       {"gets 404", "gets 200 NoSuchKey", "is ca", "has t...dog", "lacks cat"}) {
    const std::string text =
        "tour wrong\ns3 PUT /$name\ns3 PUT /$name/a cat\ns3 GET /$name/a\n  " + demand;
    CalmCluster calm({.nodes = 1});
    calm.with_client([&](TourClient& client) {
      client.run(read_tours({"file", text})->front(), {});
    });
    EXPECT_THAT(calm.report.failure().value_or(Failure()).message,
                HasSubstr("file:4 demands '" + demand + "'"));
  }
}

TEST(Tours, TheLastTourPassesBesideDeadNodesButNotWithoutAMajority) {
  for (const std::size_t dead : {3, 4}) {
    CalmCluster calm({.nodes = 7});
    for (std::size_t node = 1; node <= dead; ++node) end_process(calm.cluster.machine(node));
    TourWorkload workload(calm.world, calm.report, calm.options);
    workload.start();
    calm.world.run_for(seconds(2));
    workload.stop();
    workload.settle();
    calm.world.run_for(seconds(10));
    EXPECT_TRUE(workload.has_stopped());
    EXPECT_EQ(workload.is_settled(), dead == 3) << workload.last_failure();
    EXPECT_FALSE(calm.report.failed());
    stop_machines(calm.world);
  }
}

Answer answer_of(int status, const Bytes& body, const HttpField& header = {}) {
  CallResult result;
  result.end = CallResult::End::answered;
  result.response = {status, "", {header}, body};
  return read_answer({}, result);
}

TEST(Tours, FailuresOfTheStoreAreNotFinal) {
  using enum Answer::Kind;
  const Bytes unavailable = "<Error><Code>ServiceUnavailable</Code></Error>";
  EXPECT_EQ(answer_of(503, unavailable).kind, not_done);
  EXPECT_EQ(answer_of(503, unavailable, {"X-Keelson-Outcome", "unknown"}).kind, unknown);
  EXPECT_EQ(answer_of(200, unavailable).kind, unknown);
  EXPECT_EQ(answer_of(400, R"({"__type":"a#ThrottlingException"})").kind, not_done);
  EXPECT_EQ(answer_of(200, R"({"UnprocessedItems":{"t":[]}})").kind, unknown);
  EXPECT_EQ(answer_of(200, R"({"UnprocessedItems":{}})").kind, final);
}

TEST(Tours, MalformedAnswersHaveAFlaw) {
  EXPECT_EQ(answer_of(400, "no").flaw, "the error has no code");
  EXPECT_EQ(answer_of(200, "{", {"Content-Type", "application/json"}).flaw, "the body is not JSON");
  EXPECT_EQ(answer_of(200, "<a>", {"Content-Type", "text/xml"}).flaw, "the body is not XML");
}

TEST(Tours, ALoopFillsItsCellsWithNumberedCopies) {
  const auto tours =
      read_tours({"file",
                  "tour a\nfor count | body\n  2 | $list($n,a@)\n  3 | $series($n,@)\n"
                  "let n = $count\ns3 PUT /a $body\nend"});
  EXPECT_EQ(*expand(tours->front().steps.at(0).request.body, {}), "a1,a2");
  EXPECT_EQ(*expand(tours->front().steps.at(1).request.body, {}), "123");
}

TEST(Tours, AMistakeInAScriptIsNamedWithItsLine) {
  const std::pair<const char*, const char*> cases[] = {
      {"s3 GET /", "file:1: the line belongs to no tour or request"},
      {"tour a needs luck", "file:1: the word 'luck' is unknown"},
      {"tour a\r\ns3 GET /\r\n  hass x", "file:3: the word 'hass' is unknown"},
      {"tour a\ns3 GET /\n  has", "file:3: 'has' needs a pattern"},
      {"tour a\nfor x\n  1\ns3 GET /", "file:2: 'for' lacks its 'end'"},
      {"tour a\nfor x | y\n  1\nend", "file:3: the row needs one cell for each column"}};
  for (const auto& [text, message] : cases)
    EXPECT_EQ(read_tours({"file", text}).error().message, message);
}

}  // namespace
}  // namespace keelson::scenarios::tours
