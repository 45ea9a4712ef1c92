// These tests check how damage looks to clients and operators. The storms with damage vary
// where and when it strikes.
#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "admin/backup/backup_comparison.h"
#include "admin/backup/restore.h"
#include "core/kv/accepted_loss.h"
#include "core/recovery/recovery.h"
#include "core/s3/store/bucket_keys.h"
#include "core/state/state_damage.h"
#include "tests/core/node/damaged_cluster.h"
#include "tests/core/node/good_copies.h"
#include "tests/core/node/world_of_nodes.h"

namespace keelson::scenarios {
namespace {

using namespace std::chrono_literals;
using testing::HasSubstr;
using testing::Not;

void give_lead(WorldOfNodes& nodes, GroupId group, std::size_t number) {
  nodes.on(nodes.elect(group), [&](Node& node) {
    return node.raft().transfer_leadership(group, NodeId(number), Deadline::never()).has_value();
  });
  ASSERT_EQ(nodes.elect(group), number);
}

// Each finds the other whole in the default group, and must give that group up to be repaired.
TEST(DamagedLeadersTest, APeerThatHasHandedAGroupBackIsAskedLast) {
  WorldOfNodes nodes(3, 2);
  nodes.run_for(1s);
  give_lead(nodes, GroupId(0), 1);
  give_lead(nodes, GroupId(1), 3);
  const raft::Term before = nodes.cluster().node(3)->raft().core(GroupId(0)).current_term();
  for (const std::size_t number : {1, 2}) {
    nodes.begin_on(number, [](Node& node) {
      node.state().damage().note(GroupId(1), Error{ErrorCode::corrupt, "a bad page"});
    });
  }
  for (int step = 0; step < 100 && nodes.leader() != 3; ++step) nodes.run_for(50ms);
  EXPECT_EQ(nodes.leader(), 3u);
  EXPECT_LE(nodes.cluster().node(3)->raft().core(GroupId(0)).current_term().value,
            before.value + 3);
}

// n1 and n2 can only hand group 1 to each other. Its new leader refuses a check while it has heard
// from the caller but not from n3. The delays put a request that comes at once into that span: it
// follows a round trip for group 0, and n3 syncs slowly.
//
// The offset lies between the two nodes' looks at their damage. Without the wait, none leads to a
// replacement. With it, a few still do not, because these steady delays keep the nodes in step.
TEST(DamagedLeadersTest, ACheckWaitsUntilTheNewLeaderHasHeardAllVoters) {
  const NodeConfig config = scenario_config(3, 2);
  const Duration beat = config.heartbeat_interval;
  constexpr int kOffsets = 10;
  int replaced = 0;
  for (int step = 0; step < kOffsets; ++step) {
    WorldOfNodes nodes(config);
    const auto machine = [&](std::size_t number) -> sim::Machine& {
      return nodes.cluster().machine(number);
    };
    const auto damage = [&](std::size_t number, GroupId group) {
      nodes.begin_on(number, [group](Node& node) {
        node.state().damage().note(group, Error{ErrorCode::corrupt, "a bad page"});
      });
    };
    const auto has_reached = [&](const char* mark) {
      return machine(1).marks().counts().contains(mark) ||
             machine(2).marks().counts().contains(mark);
    };
    nodes.world().network().set_conditions(
        {.base_delay_least = beat / 25, .base_delay_most = beat / 25});
    nodes.run_for(1s);
    give_lead(nodes, GroupId(0), 3);
    give_lead(nodes, GroupId(1), 1);
    machine(3).disk().set_conditions({.sync_latency = beat / 6});
    damage(3, GroupId(1));
    damage(1, GroupId(0));
    nodes.run_for(2 * beat * step / kOffsets);
    damage(2, GroupId(0));
    replaced += nodes.world().run_until(
        [&] { return has_reached("node: a damaged state was given up for a checked one"); },
        nodes.world().now() + 40 * beat);
    EXPECT_TRUE(has_reached("node: waited for a leader that hands its group back")) << step;
  }
  EXPECT_GT(replaced, kOffsets / 2);
}

class DamageTest : public testing::Test {
 protected:
  static constexpr const char* kLost = "no replica has a good copy";

  void TearDown() override { EXPECT_FALSE(report_.failed()) << report_.failure()->message; }

  static NodeConfig config() {
    NodeConfig config = scenario_config(3, 2);
    config.body_bytes_least = 1000;
    config.s3_inline_bytes_max = 500;
    config.wal_segment_bytes = 256 << 10;
    config.s3_collect_interval = 1s;
    config.s3_collect_grace = config.request_timeout;
    return config;
  }

  void flip(std::size_t node, BytesView bytes, std::string_view files = "wal/") {
    const auto places = GoodCopies(cluster_.disk(node)).of(bytes, files);
    ASSERT_FALSE(places.empty());
    for (const auto& [path, offset] : places) {
      (void)cluster_.disk(node).harm_at(sim::HarmKind::flipped_bits, path, offset, 1);
    }
  }
  void lose(BytesView bytes) {
    cluster_.compact();
    for (const std::size_t node : {1, 2, 3}) flip(node, bytes);
  }
  void restart_all() {
    for (sim::Machine* const machine : cluster_.nodes().machines()) machine->crash();
    cluster_.start();
  }

  Bytes call(int port, const std::string& target, const std::string& members) {
    const std::vector<HttpField> headers{{"X-Amz-Target", target},
                                         {"Content-Type", "application/x-amz-json-1.0"}};
    return cluster_.ask({"POST", "/", headers, "{" + members + "}"}, port).body;
  }
  Bytes table(const std::string& action, const std::string& members) {
    return call(kDynamodbPort, "DynamoDB_20120810." + action, R"("TableName":"people")" + members);
  }
  Bytes sqs(const std::string& action, const std::string& queue, const std::string& members = "") {
    return call(kSqsPort, "AmazonSQS." + action,
                fmt::format(R"("QueueUrl":"http://n1/000000000000/{}"{})", queue, members));
  }
  // Its messages become dead letters after one receive.
  void create_queue(const std::string& name) {
    const char* const fifo =
        name.ends_with(".fifo") ? R"(,"FifoQueue":"true","ContentBasedDeduplication":"true")" : "";
    const std::string policy =
        fmt::format(R"(,"RedrivePolicy":"{{\"maxReceiveCount\":1,\"deadLetterTargetArn\":)"
                    R"(\"arn:aws:sqs:us-east-1:000000000000:dead-{}\"}}")",
                    name);
    for (const std::string& each : {"dead-" + name, name}) {
      EXPECT_THAT(
          call(kSqsPort, "AmazonSQS.CreateQueue",
               fmt::format(R"("QueueName":"{}","Attributes":{{"VisibilityTimeout":"1"{}{}}})", each,
                           fifo, each == name ? policy : "")),
          HasSubstr("QueueUrl"));
    }
  }
  void make_values_unreadable(std::size_t node) {
    cluster_.disk(node).set_conditions(
        {.rules = {{.path_prefix = "wal/kept-", .read_error_per_million = 1'000'000}}});
  }
  Bytes admin(const std::string& endpoint) {
    return cluster_.ask({.target = "/admin/api/v1/" + endpoint}, kAdminPort).body;
  }
  Bytes overview() {
    world_.run_for(1s);
    return admin("overview");
  }

  const std::string padding_ = std::string(1500, '.');
  sim::Choices choices_{1};
  sim::World world_{choices_};
  Report report_;
  RunContext context_{world_, choices_, report_};
  DamagedCluster cluster_{context_, config(), /*restarts=*/false};
};

TEST_F(DamageTest, ALostObjectIsNamedUntilItIsOverwritten) {
  cluster_.put("cat", 1500);
  cluster_.put("dog", 1500);
  lose(cluster_.objects().at("cat"));
  EXPECT_EQ(cluster_.read_all({"dog"}, kLost).size(), 1u);
  EXPECT_THAT(overview(), HasSubstr("no good copy of: object data/cat."));
  EXPECT_THAT(cluster_.nodes().node(2)->metrics().render(),
              HasSubstr(R"(keelson_damaged_value{name="object data/cat"} 1)"));
  restart_all();  // The damage was in the log.
  world_.run_for(2s);
  EXPECT_THAT(overview(), HasSubstr("object data/cat."));
  EXPECT_EQ(cluster_.read_all({"dog"}, kLost).size(), 1u);
  cluster_.put("cat", 1500);
  world_.run_for(10s);
  EXPECT_THAT(overview(), Not(HasSubstr("damage")));
}

// A large body cannot be read twice, so the request is authorized before it.
TEST_F(DamageTest, ALostObjectIsOverwrittenByALargeOne) {
  cluster_.put("cat", 1500);
  lose(cluster_.objects().at("cat"));
  cluster_.put("cat", 300'000);
  EXPECT_TRUE(cluster_.read_all({"cat"}, kLost).empty());
}

TEST_F(DamageTest, TheLogInMemoryIsACopyToo) {
  cluster_.put("cat", 1500);
  world_.run_for(1s);
  for (const std::size_t node : {1, 2, 3}) {
    cluster_.on(node, [](Env&, Node& its_node) { CHECK(its_node.state().make_durable()); });
    flip(node, cluster_.objects().at("cat"));
  }
  EXPECT_TRUE(cluster_.read_all({"cat"}, kLost).empty());
}

TEST_F(DamageTest, ABackupWithALostValueIsRestoredButReplacesNoWholeOne) {
  cluster_.put("cat", 1500);
  admin::backup::Reader whole(nullptr);
  ASSERT_TRUE(whole.put(admin("cluster/backup")));
  lose(cluster_.objects().at("cat"));
  const Bytes file = admin("cluster/backup");
  admin::backup::Summary restored;
  world_.add_machine("new").start([&](Env& env) {
    admin::Restore restore(env,
                           {"another", NodeId(1), Incarnation(7), {{NodeId(1), Incarnation(7)}}});
    *restore.put(file);
    restored = *restore.finish();
  });
  world_.run_for(1s);
  EXPECT_EQ(why_not_continued(restored, *whole.finish()), "it lacks the data of object data/cat");
  EXPECT_EQ(why_not_continued(restored, restored), "");
}

TEST_F(DamageTest, AShardMovesWithALostValue) {
  cluster_.put("cat", 1500);
  cluster_.put("dog", 1500);
  world_.run_for(1s);
  lose(cluster_.objects().at("cat"));
  const Bytes key = api::s3::object_record_key("data", "cat");
  kv::Coordinator& store = cluster_.nodes().node(1)->coordinator();
  for (int move = 0; move < 2; ++move) {
    const GroupId target(1 - store.group_of(key).value);
    Bytes from;
    for (const kv::Shard& shard : store.shards().shards()) {
      if (shard.from <= key) from = shard.from;
    }
    cluster_.on(1, [&](Env&, Node&) {
      *store.shard_directory().change(kv::MoveShard{from, target}, store.shards().version(),
                                      Deadline::never());
    });
    world_.run_for(2s);
    EXPECT_TRUE(store.group_of(key) == target && !store.shards().move());
    EXPECT_EQ(cluster_.read_all({"dog"}, kLost).size(), 1u);
    cluster_.compact();
  }
}

// The parameter says whether the shard has moved before, which stores the value as a lost one.
class HeldUpMoveTest : public DamageTest, public testing::WithParamInterface<bool> {};

TEST_P(HeldUpMoveTest, ItsLeaderSaysWhatItWaitsFor) {
  cluster_.put("cat", 1500);
  world_.run_for(1s);
  lose(cluster_.objects().at("cat"));
  const Bytes key = api::s3::object_record_key("data", "cat");
  kv::Coordinator& store = cluster_.nodes().node(1)->coordinator();
  const auto begin_move = [&] {
    const GroupId target(1 - store.group_of(key).value);
    Bytes from;
    for (const kv::Shard& shard : store.shards().shards()) {
      if (shard.from <= key) from = shard.from;
    }
    cluster_.on(1, [&](Env&, Node&) {
      *store.shard_directory().change(kv::MoveShard{from, target}, store.shards().version(),
                                      Deadline::never());
    });
  };
  if (GetParam()) begin_move();
  world_.run_for(2s);
  cluster_.nodes().machine(3).kill();
  world_.run_for(3s);
  const GroupId source = store.group_of(key);
  begin_move();
  const auto obstacles = [&] {
    return store.shard_mover().obstacle(source) +
           cluster_.nodes().node(2)->coordinator().shard_mover().obstacle(source);
  };
  world_.run_for(2s);
  EXPECT_EQ(obstacles(), GetParam() ? "a value of the shard is lost, and a member of g0 is down. "
                                      "Start or remove that member"
                                    : "the stored data is damaged, and n3 has not given its copy");
  cluster_.nodes().machine(3).restart();
  world_.run_for(5s);
  EXPECT_NE(store.group_of(key), source);
  EXPECT_EQ(obstacles(), "");
}

INSTANTIATE_TEST_SUITE_P(Lost, HeldUpMoveTest, testing::Bool());

TEST_F(DamageTest, LostItemsCanBeOverwrittenAndDeleted) {
  table("CreateTable", R"(,"BillingMode":"PAY_PER_REQUEST",
      "AttributeDefinitions":[{"AttributeName":"id","AttributeType":"S"}],
      "KeySchema":[{"AttributeName":"id","KeyType":"HASH"}],
      "StreamSpecification":{"StreamEnabled":true,"StreamViewType":"KEYS_ONLY"})");
  const auto key = [](const std::string& id) { return R"(,"Key":{"id":{"S":")" + id + "\"}}"; };
  for (const char* const id : {"ann", "bob", "cy"}) {
    table("PutItem",
          fmt::format(R"(,"Item":{{"id":{{"S":"{}"}},"text":{{"S":"{}"}}}})", id, padding_));
  }
  lose(padding_);
  for (const char* const id : {"ann", "bob", "cy"}) {
    EXPECT_THAT(table("GetItem", key(id)), HasSubstr(kLost));
  }
  EXPECT_THAT(overview(), HasSubstr("item people: ann"));
  EXPECT_THAT(table("DeleteItem", key("bob") + R"(,"ReturnValues":"ALL_OLD")"), HasSubstr(kLost));
  EXPECT_EQ(table("DeleteItem", key("bob")), "{}");
  EXPECT_EQ(table("GetItem", key("bob")), "{}");
  EXPECT_EQ(table("PutItem", R"(,"Item":{"id":{"S":"ann"}})"), "{}");
  EXPECT_EQ(table("GetItem", key("ann")), R"({"Item":{"id":{"S":"ann"}}})");
  table("DeleteTable", "");
  world_.run_for(5s);
  EXPECT_THAT(overview(), Not(HasSubstr("damage")));
}

TEST_F(DamageTest, ALostMessageHoldsUpOnlyItsGroupUntilItIsAccepted) {
  for (const bool is_fifo : {false, true}) {
    const std::string name = is_fifo ? "jobs.fifo" : "jobs";
    const auto queue = [&](const std::string& action, const std::string& members) {
      return call(kSqsPort, "AmazonSQS." + action,
                  fmt::format(R"("QueueUrl":"http://n1/000000000000/{}",{})", name, members));
    };
    call(kSqsPort, "AmazonSQS.CreateQueue",
         fmt::format(R"("QueueName":"{}","Attributes":{{{}}})", name,
                     is_fifo ? R"("FifoQueue":"true","ContentBasedDeduplication":"true")" : ""));
    for (const std::string& body : {"a" + padding_, Bytes("after"), Bytes("beside")}) {
      queue("SendMessage",
            fmt::format(R"("MessageBody":"{}","MessageGroupId":"{}")", body, body[0]));
    }
    lose(padding_);
    const Bytes received = queue("ReceiveMessage", R"("MaxNumberOfMessages":10)");
    EXPECT_THAT(received, HasSubstr("beside"));
    EXPECT_EQ(received.find("after") == Bytes::npos, is_fifo);
    if (!is_fifo) continue;
    world_.run_for(2s);
    EXPECT_THAT(sqs("ReceiveMessage", name), HasSubstr(kLost));
    EXPECT_THAT(cluster_.accept_losses(), HasSubstr("a message of queue jobs.fifo"));
    world_.run_for(2s);
    EXPECT_THAT(queue("ReceiveMessage", R"("MaxNumberOfMessages":10)"),
                testing::AllOf(HasSubstr("after"), HasSubstr("LostKeys")));
  }
}

TEST_F(DamageTest, ALostMessageStaysUntilItsCopyTurnsUp) {
  for (const std::string name : {"jobs", "jobs.fifo"}) {
    create_queue(name);
    const std::string body = name + padding_;
    for (const std::string& each : {body, Bytes("after")}) {
      sqs("SendMessage", name, fmt::format(R"(,"MessageGroupId":"a","MessageBody":"{}")", each));
    }
    cluster_.put("filler", 20'000);
    cluster_.compact();
    const auto [path, offset] = GoodCopies(cluster_.disk(1)).of(body, "wal/kept-").at(0);
    lose(body);
    Bytes received = sqs("ReceiveMessage", name);
    cluster_.accept_losses();
    for (int i = 0; i < 12; ++i, world_.run_for(600ms)) received += sqs("ReceiveMessage", name);
    EXPECT_THAT(received, HasSubstr("after"));
    EXPECT_THAT(overview(), HasSubstr("a message of queue " + name));
    ASSERT_TRUE(cluster_.disk(1).harm_at(sim::HarmKind::flipped_bits, path, offset, 1));
    world_.run_for(61s);
    received = sqs("ReceiveMessage", name);
    received += sqs("ReceiveMessage", "dead-" + name, R"(,"MaxNumberOfMessages":10)");
    EXPECT_THAT(received, HasSubstr(body));
  }
}

TEST_F(DamageTest, AValueThatOneNodeCannotReadNowIsNotLost) {
  cluster_.put("cat", 20'000);
  cluster_.compact();
  for (const std::size_t node : {1, 2}) make_values_unreadable(node);
  cluster_.read_all({"cat"}, "");
  flip(3, cluster_.objects().at("cat"));
  restart_all();
  EXPECT_EQ(cluster_.ask({.target = "/data/cat"}).status, 503);
  EXPECT_THAT(overview(), HasSubstr("A file cannot be used now"));
  for (const std::size_t node : {1, 2}) cluster_.disk(node).heal();
  cluster_.read_all({"cat"}, "");
  EXPECT_THAT(overview(), Not(HasSubstr("damage")));
}

TEST_F(DamageTest, AScanPassesOnlyAnAcceptedLossAndAnIndexIsRebuilt) {
  table("CreateTable", R"(,"BillingMode":"PAY_PER_REQUEST",
      "AttributeDefinitions":[{"AttributeName":"id","AttributeType":"S"},
                              {"AttributeName":"age","AttributeType":"N"}],
      "KeySchema":[{"AttributeName":"id","KeyType":"HASH"},
                   {"AttributeName":"age","KeyType":"RANGE"}],
      "LocalSecondaryIndexes":[{"IndexName":"ages","Projection":{"ProjectionType":"ALL"},
          "KeySchema":[{"AttributeName":"id","KeyType":"HASH"},
                       {"AttributeName":"age","KeyType":"RANGE"}]}])");
  for (const char* const id : {"ann", "bob", "cy"}) {
    ASSERT_EQ(table("PutItem", fmt::format(R"(,"Item":{{"id":{{"S":"{}"}},"age":{{"N":"7"}},)"
                                           R"("text":{{"S":"{}"}}}})",
                                           id, id + padding_)),
              "{}");
  }
  lose("ann" + padding_);
  for (const std::size_t node : {1, 2, 3}) {
    const auto [path, offset] = GoodCopies(cluster_.disk(node)).of("bob" + padding_, "wal/").at(1);
    ASSERT_TRUE(cluster_.disk(node).harm_at(sim::HarmKind::flipped_bits, path, offset, 1));
  }
  const char* const query = R"(,"KeyConditionExpression":"id = :a",
      "ExpressionAttributeValues":{":a":{"S":"ann"}})";
  EXPECT_THAT(table("Query", query), HasSubstr(kLost));
  EXPECT_THAT(table("Scan", ""), testing::AnyOf(HasSubstr("LastEvaluatedKey"), HasSubstr(kLost)));
  EXPECT_THAT(cluster_.accept_losses(), HasSubstr("item people: ann"));
  for (const char* const index : {"", R"(,"IndexName":"ages")"}) {
    EXPECT_THAT(table("Scan", index),
                HasSubstr(R"("LostKeys":[{"age":{"N":"7"},"id":{"S":"ann"}}],"Count":2)"));
  }
  EXPECT_THAT(table("Query", query), HasSubstr("LostKeys"));
  table("DeleteItem", R"(,"Key":{"id":{"S":"ann"},"age":{"N":"7"}})");
  EXPECT_THAT(overview(), HasSubstr("damage"));
  cluster_.on(1, [](Env&, Node& node) { *node.recovery().repairs().request(Deadline::never()); });
  world_.run_for(5s);
  EXPECT_THAT(overview(), Not(HasSubstr("damage")));
}

TEST_F(DamageTest, WhatAnEarlierReleaseAcceptedStaysAcceptedAndALaterLossDoesNot) {
  table("CreateTable", R"(,"BillingMode":"PAY_PER_REQUEST",
      "AttributeDefinitions":[{"AttributeName":"id","AttributeType":"S"}],
      "KeySchema":[{"AttributeName":"id","KeyType":"HASH"}])");
  for (const std::string id : {"ann", "bob", "cy", "dan"}) {
    table("PutItem",
          fmt::format(R"(,"Item":{{"id":{{"S":"{}"}},"text":{{"S":"{}"}}}})", id, id + padding_));
  }
  const auto scans_to_end = [&] {
    const Bytes page = table("Scan", "");
    return page.find("LostKeys") != Bytes::npos && page.find("LastEvaluatedKey") == Bytes::npos;
  };
  lose("ann" + padding_);
  EXPECT_FALSE(scans_to_end());
  Bytes key;
  for (const std::size_t node : {1, 2, 3}) {
    for (const auto& lost : cluster_.nodes().node(node)->state().damage().values())
      key = lost.second.key;
  }
  cluster_.on(1, [&](Env&, Node& node) {
    *node.coordinator().execute({.mutations = {{kv::acceptance_key(key), Bytes()}}},
                                Deadline::never());
  });
  EXPECT_TRUE(scans_to_end());
  for (const char* const id : {"dan", "bob"}) {
    lose(id + padding_);
    restart_all();  // The nodes have it in their caches.
    EXPECT_FALSE(scans_to_end());
    cluster_.accept_losses();
    EXPECT_TRUE(scans_to_end());
  }
}

TEST_F(DamageTest, OneLostValueMakesTheNodesNameAll) {
  for (const char* const name : {"cat", "dog"}) cluster_.put(name, 1500);
  for (const char* const name : {"cat", "dog"}) lose(cluster_.objects().at(name));
  EXPECT_EQ(cluster_.ask({.target = "/data/dog"}).status, 500);
  EXPECT_THAT(overview(), HasSubstr("object data/cat, object data/dog."));
}

TEST_F(DamageTest, StatesThatNoNodeCanOpenAreKeptForARecovery) {
  cluster_.put("large", 20'000);
  cluster_.put("small", 400);
  cluster_.compact();
  for (const std::size_t node : {1, 2, 3}) {
    flip(node, cluster_.objects().at("small"), "state/state.db-wal");
  }
  restart_all();
  cluster_.compact();
  restart_all();
  cluster_.read_all({"large", "small"}, "");
  EXPECT_THAT(overview(), Not(HasSubstr("damage")));
}

TEST_F(DamageTest, AStateThatWasSetAsideMakesRoomForOneThatFits) {
  for (int i = 0; i < 40; ++i) cluster_.put(std::to_string(i), 50'000);
  cluster_.put("small", 400);
  cluster_.compact();
  cluster_.nodes().machine(3).crash();
  flip(3, cluster_.objects().at("small"), "state/state.db-wal");
  cluster_.disk(3).leave_free(1'400'000);
  cluster_.start();
  ASSERT_FALSE(cluster_.is_whole());
  world_.run_for(5s);
  EXPECT_TRUE(cluster_.is_whole());
}

}  // namespace
}  // namespace keelson::scenarios
