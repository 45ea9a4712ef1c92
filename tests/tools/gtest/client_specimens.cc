// Tests whose own clients and scripts are the subject. test_clients.py checks what they print.
#include <keelson/cluster.h>

#include <cstdlib>
#include <iostream>

namespace keelson::scenarios {
namespace {

using namespace std::chrono_literals;

// test_clients.py chooses the variant of a test with this variable.
std::string variant() {
  const char* const value = std::getenv("VARIANT");
  return value == nullptr ? "" : value;
}

ClusterOptions calm_node() {
  return {.voters = 1, .faults = {.span = 500ms, .actions_most = 0, .bad_conditions = false}};
}

// Prints each sign of a fault that it notices.
void watch_for_faults(ClusterStorm& storm, const std::string& name) {
  storm.add_client([&storm, name, starts = std::make_shared<int>()](ClusterClient& client) {
    const auto note = [&](const char* sign) { std::cout << name << " " << sign << std::endl; };
    if (++*starts > 1) note("restarted");
    while (!storm.is_healed()) {
      const Duration begun = storm.elapsed();
      const std::int64_t begun_ms = client.clock().wall_ms();
      const Instant began = client.clock().now();
      const bool is_answered = client.probe(1).is_done();
      client.sleep_for(50ms);
      const Duration took = storm.elapsed() - begun;
      if (!is_answered) note("unanswered");
      if (is_answered && took > 2s) note("delayed");
      if (client.clock().wall_ms() - begun_ms > (client.clock().now() - began + 1s) / 1ms)
        note("stepped");
    }
  });
}

KEELSON_TEST(Clients, AreStruckByALine) {
  ClusterOptions options = calm_node();
  options.script = {"at 200ms: " + variant()};
  ClusterStorm storm(context, options);
  for (const char* const name : {"user1", "user2"}) watch_for_faults(storm, name);
  storm.after_faults([](ClusterClient&) { ADD_FAILURE() << "the end"; });
  storm.run();
}

KEELSON_TEST(Clients, AreStruckByAScript) {
  ClusterStorm storm(context, calm_node());
  for (const char* const name : {"user1", "user2"}) watch_for_faults(storm, name);
  storm.add_script_under_load([&](ClusterScript& s) {
    s.sleep(1s);  // The storm's own length is over.
    EXPECT_TRUE(storm.strike(variant()));
    s.sleep(1s);
  });
  storm.after_faults([](ClusterClient&) { ADD_FAILURE() << "the end"; });
  storm.run();
}

KEELSON_TEST(Clients, AreStruckByVerbs) {
  ClusterStorm storm(context, calm_node());
  for (const char* const name : {"user1", "user2", "user3"}) watch_for_faults(storm, name);
  const auto steps = [](ClusterScript& s) {
    s.sleep(100ms);
    s.strike(FaultKind::kill, {"user1", "user3"}, 100ms);
    s.sleep(200ms);
    s.strike_until(FaultKind::pause, "user3", "until the healing");
    const auto resume = s.strike_until(FaultKind::pause, "user2", "until the script has slept");
    s.sleep(3s);
    resume();
  };
  variant() == "early" ? storm.add_script(steps) : storm.add_script_under_load(steps);
  storm.run();
}

KEELSON_TEST(Clients, HaveClocksThatAreWrongOnlyAsFarAsAsked) {
  ClusterOptions options = calm_node();
  if (variant() == "drift") options.client_clocks.drift_ppm_most = 50'000;
  if (variant() == "skew") options.client_clocks.skew_most = 1min;
  ClusterStorm storm(context, options);
  storm.add_client([&](ClusterClient& client) {
    const auto error_ms = [&] {
      const Duration since_epoch = context.world.now() - sim::TrueTime();
      return client.clock().wall_ms() - context.world.options().wall_epoch_ms - since_epoch / 1ms;
    };
    for (std::int64_t error = error_ms(); !storm.is_healed(); client.sleep_for(20ms)) {
      client.probe(1);
      const std::int64_t change = std::abs(std::exchange(error, error_ms()) - error_ms());
      if (change > 0) std::cout << (change > 10 ? "stepped" : "drifted") << std::endl;
      const std::int64_t most_drift = variant() == "drift" ? storm.elapsed() / 20ms + 1 : 0;
      EXPECT_LE(std::abs(error), most_drift + options.client_clocks.skew_most / 1ms);
    }
  });
  storm.run();
}

// Four polls take longer than script_bound.
KEELSON_TEST(Clients, GetTheTimeOfLongPolls) {
  ClusterStorm storm(context, calm_node());
  storm.before_faults([](ClusterClient& client) {
    client.until_done([&] { return client.create_queue("myplain"); });
    client.until_done([&] { return client.create_queue("mychanged"); });
    client.until_done([&] {
      return client.create_queue("myslow", {{"ReceiveMessageWaitTimeSeconds", "20"}});
    });
    client.sqs("SetQueueAttributes",
               R"({"QueueUrl":"mychanged","Attributes":{"ReceiveMessageWaitTimeSeconds":"20"}})");
  });
  storm.after_faults([&](ClusterClient& client) {
    for (const char* const queue : {"myslow", "mychanged"})
      EXPECT_TRUE(client.receive_messages(queue).is_done());
    for (const char* const request : {R"({"QueueUrl":"myplain","WaitTimeSeconds":20})",
                                      R"({"QueueUrl":"http://n1/000000000000/myslow"})"})
      EXPECT_TRUE(client.sqs("ReceiveMessage", request).is_done());
    EXPECT_GT(storm.elapsed(), 80s);
  });
  storm.run();
}

KEELSON_TEST(Clients, GetTheirTimeLimitForEachOperation) {
  ClusterOptions options = calm_node();
  options.script_bound = 1s;
  ClusterStorm storm(context, options);
  storm.add_workload(rc::gen::just(0), [](ClusterClient& client, int) {
    for (int poll = 0; poll < 8; ++poll, client.sleep_for(100ms)) client.probe(1);
  });
  storm.run();
}

void put_until_done(ClusterClient& client) {
  client.until_done([&] { return client.put_object("mien", "cat", "meow"); });
}

KEELSON_TEST(Clients, RepeatARefusal) {
  ClusterOptions options = calm_node();
  options.script_bound = 1s;
  ClusterStorm storm(context, options);
  storm.add_client([](ClusterClient& client) { client.probe(1); });
  if (variant() == "client") storm.add_client(put_until_done);
  if (variant() == "script")
    storm.add_script([](ClusterScript& s) { s.as_client("no put", 1s, put_until_done); });
  storm.run();
}

KEELSON_TEST(Scripts, MakeCalls) {
  ClusterStorm storm(context, calm_node());
  storm.add_script([](ClusterScript& s) {
    s.as_client("no put", 5s, [](ClusterClient& client) { client.put_object("mien", "cat", "1"); });
    s.insist({"PUT", "/mine"});
    s.ask(1, {"GET", "/mine/dog"});
    EXPECT_EQ(variant(), "");
  });
  storm.run();
}

KEELSON_TEST(Scripts, ReplaceAMemberBesideAPart) {
  ClusterOptions options{.draws_parts = variant().empty()};
  if (!variant().empty()) options.with = {variant()};
  ClusterStorm storm(context, options);
  const auto replace_leader = [](ClusterScript& s) {
    const std::size_t old_leader = s.leader();
    s.strike(FaultKind::isolate, {old_leader}, 1s);
    s.set_role(GroupId(0), s.nodes().back(), MemberRole::voter);
    s.set_role(GroupId(0), old_leader, MemberRole::none);
  };
  storm.add_script(replace_leader, /*spare_nodes=*/1);
  storm.run();
}

KEELSON_TEST(Scripts, RemoveAMemberBesideAPart) {
  ClusterOptions options{.draws_parts = variant().empty()};
  if (!variant().empty()) options.with = {variant()};
  ClusterStorm storm(context, options);
  storm.add_script([](ClusterScript& s) {
    for (const GroupId group : s.groups()) s.set_role(group, NodeId(3), MemberRole::none);
  });
  storm.run();
}

KEELSON_TEST(Parts, OfATest) {
  ClusterOptions options;
  if (variant() == "asks") options.draws_parts = true;
  if (variant() == "names") options.with = {"keys"};
  ClusterStorm storm(context, options);
  if (variant() == "script") {
    storm.add_script([](ClusterScript&) {});
  } else if (variant() != "bare") {
    storm.before_faults([](ClusterClient&) {});
  }
  storm.run();
}

}  // namespace
}  // namespace keelson::scenarios
