// Tests of Keelson's own cluster as users write them. test_cluster.py checks what they print.
#include <keelson/cluster.h>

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

ClusterOptions one_node(std::vector<FaultKind> kinds) {
  return {.voters = 1,
          .draws_parts = false,
          .faults = {.span = 500ms, .kinds = std::move(kinds), .bad_conditions = false}};
}

void create_my_bucket(ClusterClient& client) {
  client.until_done([&] { return client.create_bucket("mine"); });
}

// The fault must reach the client, or every put would be done at once.
void expect_prompt_puts(RunContext& context, FaultKind kind) {
  ClusterStorm storm(context, one_node({kind}));
  storm.before_faults(create_my_bucket);
  storm.add_workload(rc::gen::just(1), [&](ClusterClient& client, int) {
    const Duration begun = storm.elapsed();
    EXPECT_TRUE(client.put_object("mine", "cat", "meow").is_done());
    // A fault of the node itself ends with the storm.
    EXPECT_LT(storm.elapsed() - begun, kind == FaultKind::pause ? 1s : 100ms);
  });
  storm.run();
}

KEELSON_TEST(Fails, ClientIsCutOff) {
  expect_prompt_puts(context, FaultKind::cut_clients);
}

KEELSON_TEST(Fails, ClientIsPaused) {
  expect_prompt_puts(context, FaultKind::pause);
}

KEELSON_TEST(Fails, ClientLosesAnAnswer) {
  expect_prompt_puts(context, FaultKind::reset_connections);
}

KEELSON_TEST(Fails, ClientIsKilled) {
  ClusterOptions options = one_node({FaultKind::stop});
  options.client_faults = ClientFaults::kills;
  ClusterStorm storm(context, options);
  int starts = 0;
  storm.add_client([&](ClusterClient& client) {
    EXPECT_EQ(++starts, 1);
    for (int call = 0; call < 20; ++call) client.probe(1);
  });
  storm.run();
}

void put_in_vain(ClusterStorm& storm) {
  storm.add_workload(rc::gen::just(1), [](ClusterClient& client, int) {
    client.probe(1);
    client.put_object("mien", "cat", "meow");
  });
  storm.run();
}

KEELSON_TEST(Vacuous, AlwaysRefused) {
  ClusterStorm storm(context, one_node({}));
  put_in_vain(storm);
}

KEELSON_TEST(Passes, ExpectedRefusal) {
  ClusterStorm storm(context, one_node({}));
  storm.expect_refusal("NoSuchBucket");
  put_in_vain(storm);
}

KEELSON_TEST(Passes, AMistypedSecondBucket) {
  ClusterStorm storm(context, one_node({}));
  storm.before_faults(create_my_bucket);
  storm.before_faults([](ClusterClient& client) { client.create_bucket("_"); });
  storm.add_workload(rc::gen::just(1), [](ClusterClient& client, int) {
    for (const char* const bucket : {"mine", "mien"}) client.put_object(bucket, "cat", "meow");
  });
  storm.run();
}

KEELSON_TEST(Fails, AfterRefusals) {
  ClusterStorm storm(context, one_node({}));
  storm.before_faults([](ClusterClient& client) {
    client.create_table("mine");
    client.update_item("mine", "ada", {"ADD count :n", {{":n", 1}}});
    client.put_object("mien", "cat", "meow");
    client.send_message("mien", "meow");
    client.sns("Publish");
    ADD_FAILURE();
  });
  storm.run();
}

KEELSON_TEST(Fails, WithDrawnParts) {
  ClusterStorm storm(context, {.voters = 1});
  storm.before_faults([](ClusterClient&) { ADD_FAILURE(); });
  storm.run();
}

KEELSON_TEST(Passes, ALongWait) {
  ClusterStorm storm(context, one_node({}));
  storm.after_faults([](ClusterClient& client) {
    for (int timeout = 0; timeout < 3; ++timeout) client.sleep_for(30s);
    create_my_bucket(client);
  });
  storm.run();
}

KEELSON_TEST(Passes, AMegabyte) {
  ClusterStorm storm(context, {.draws_parts = true});
  const std::string photo(1'000'000, 'c');
  storm.before_faults([&](ClusterClient& client) {
    create_my_bucket(client);
    client.until_done([&] { return client.put_object("mine", "cat", photo); });
  });
  storm.after_faults([&](ClusterClient& client) {
    EXPECT_TRUE(client.until_done([&] { return client.get_object("mine", "cat"); }) == photo);
  });
  storm.run();
}

KEELSON_TEST(Vacuous, NoCall) {
  ClusterStorm storm(context, one_node({}));
  storm.add_workload(rc::gen::just(1), [](ClusterClient&, int) {});
  storm.run();
}

KEELSON_TEST(Vacuous, ImpossibleFault) {
  ClusterStorm(context, one_node({FaultKind::kill, FaultKind::ring})).run();
}

KEELSON_TEST(Passes, TheExampleFile) {
  ClusterStorm(context,
               {.voters = 5,
                .with = {"sqs_fifo"},
                .draws_parts = false,
                .script = {"at 1s: freeze_clock leader for 1.5s", "0s later: isolate same for 2s"}})
      .run();
}

KEELSON_TEST(Passes, DrawnPartsAndFaults) {
  ClusterStorm(
      context,
      {.without = {"outage", "crash"}, .faults = {.span = 1s}, .settings = {{"lease-ms", 0}}})
      .run();
}

KEELSON_TEST(Passes, AUserTouchesTheWorld) {
  context.world.add_machine("user1").start([](Env& env) { env.scheduler.sleep_for(1s); });
  ClusterStorm storm(
      context, {.draws_parts = false, .faults = {.actions_most = 0, .bad_conditions = false}});
  const auto crash_by_hand = [&](ClusterClient& client) {
    sim::Machine& machine = storm.cluster().machine(storm.leader());
    machine.crash();
    client.sleep_for(100ms);
    machine.restart();
    create_my_bucket(client);
  };
  storm.before_faults(crash_by_hand);
  storm.add_client([&](ClusterClient& client) {
    const std::size_t former = storm.leader();
    EXPECT_TRUE(storm.strike("isolate leader for 2s"));
    EXPECT_NE(storm.await_new_leader(client, former).value_or(former), former);
    crash_by_hand(client);
  });
  storm.after_faults(crash_by_hand);
  storm.run();
}

void check_items(ClusterClient& client) {
  using Item = ClusterClient::Item;
  client.create_table("mine", ClusterClient::SortKey::number);
  client.put_item("mine", {{"id", "a"},
                           {"sort", 1},
                           {"count", 0},
                           {"ok", true},
                           {"share", ItemValue::of_digits("0.5")}});
  const Item first{{"id", "a"}, {"sort", "1"}, {"count", "2"}, {"ok", "true"}, {"share", "0.5"}};
  EXPECT_EQ(client.update_item("mine", {"a", 1}, {"ADD #count :n", {{":n", 2}}}).value, first);
  const ItemExpression is_zero{"#count = :zero", {{":zero", 0}}};
  EXPECT_EQ(client.delete_item("mine", {"a", 1}, is_zero).error, "ConditionalCheckFailedException");
  const ItemRequest put = ItemRequest::put("mine", {{"id", "a"}, {"sort", 2}});
  EXPECT_EQ(client.transact_write({put, ItemRequest::check("mine", {"a", 1}, is_zero)}).error,
            "TransactionCanceledException");
  EXPECT_EQ(client.transact_get("mine", {{"a", 1}, {"a", 2}}).value,
            (std::vector<std::optional<Item>>{first, std::nullopt}));
  EXPECT_TRUE(client.transact_write({put}).is_done());
  EXPECT_EQ(client.query("mine", {"id = :id AND #sort < :two", {{":id", "a"}, {":two", 2}}}).value,
            std::vector{first});
  EXPECT_EQ(client.scan("mine").value.size(), 2U);
  EXPECT_EQ(client.dynamodb("Scan", R"({"TableName":"mine"})").text("/Count"), "2");
}

void check_objects_and_queues(ClusterClient& client) {
  create_my_bucket(client);
  const std::string etag = client.put_object("mine", "cat", "1", {.if_absent = true}).etag;
  EXPECT_EQ(client.get_object("mine", "cat").etag, etag);
  EXPECT_TRUE(client.put_object("mine", "cat", "2", {.if_match = etag}).is_done());
  EXPECT_EQ(client.put_object("mine", "cat", "3", {.if_match = etag}).error, "PreconditionFailed");
  EXPECT_EQ(client.delete_object("mine", "cat", {.if_match = etag}).error, "PreconditionFailed");
  EXPECT_TRUE(client.s3({"HEAD", "/mine/cat"}).is_done());
  client.create_queue("mine.fifo", {{"VisibilityTimeout", "0"}});
  client.until_done([&] { return client.send_message("mine.fifo", "meow", {"cats", "1"}); });
  EXPECT_EQ(client.receive_messages("mine.fifo").value.at(0).group, "cats");
  EXPECT_NE(client.sns("CreateTopic&Name=mine").value.find("TopicArn"), Bytes::npos);
  EXPECT_TRUE(client.sns("Publish") == Outcome::fail);
}

KEELSON_TEST(Passes, EachCallOfTheClient) {
  ClusterStorm storm(context, one_node({}));
  storm.before_faults(check_items);
  storm.before_faults(check_objects_and_queues);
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
