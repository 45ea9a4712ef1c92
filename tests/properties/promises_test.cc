// These properties check Keelson's promises as users would: in the one storm, with all oracles.
#include <keelson/cluster.h>

namespace keelson::scenarios {
namespace {

using namespace std::chrono_literals;

// Repeats a call until it is done, and returns its value.
template <typename Call>
auto insist(Call call) {
  while (true) {
    if (auto reply = call(); reply.is_done()) return reply.value;
  }
}

KEELSON_TEST(Promises, AStaleLeaderNeverAnswers200OnALeaderProbe) {
  ClusterStorm storm(
      context,
      {.with = {"replaced_leader"}, .draws_parts = false, .faults = {.leader_aim_percent = 80}});
  storm.add_workload(
      rc::gen::inRange<std::size_t>(1, 4), [&](ClusterClient& client, std::size_t node) {
        const raft::Term newest = std::ranges::max(storm.reigns(), {}, &Reign::term).term;
        if (!client.probe(node).value) return;
        EXPECT_TRUE(std::ranges::any_of(storm.reigns(), [&](const Reign& reign) {
          return reign.node == NodeId(node) && reign.term >= newest;
        }));
      });
  storm.run();
}

// The storm's own clients read and write objects, and its oracle checks their history.
KEELSON_TEST(Promises, ReadsUnderALeaseAreLinearizableWhileClocksDrift) {
  const auto with_lease = [](NodeConfig& config) {
    config.lease = config.election_timeout * 9 / 10;
  };
  ClusterStorm(context, {.draws_parts = false,
                         .faults = {.drift_ppm_most = 40'000, .leader_aim_percent = 80},
                         .configure = with_lease})
      .run();
}

// Clients wait for an answer up to 1.5 s. Then a few elections may be needed.
KEELSON_TEST(Promises, AHealedMajorityServesWithinItsBoundAndItsReplicasBecomeEqual) {
  ClusterStorm(context, {.voters = *rc::gen::inRange<std::size_t>(1, 6),
                         .draws_parts = false,
                         .liveness_bound = 2s + 8 * 400ms})
      .run();
}

KEELSON_TEST(Promises, WhatDisturbsOneNodeOfThreeHoldsWritesUpOnlyForABoundedTime) {
  Duration bound{};
  // The others notice within two election timeouts, and may need a second election. A request that
  // waits for the old leader is given up after half a second.
  const auto configure = [&](NodeConfig& config) {
    config.group_count = 1;
    config.request_timeout = 500ms;
    bound = config.request_timeout + 6 * config.election_timeout;
  };
  ClusterStorm storm(context, {.draws_parts = false,
                               .faults = {.bad_conditions = false, .one_victim = true},
                               .configure = configure});
  storm.before_faults(
      [](ClusterClient& client) { insist([&] { return client.create_bucket("busy"); }); });
  Duration last_write{};
  for (const std::size_t node : {1, 2, 3}) {
    storm.add_client([&, node](ClusterClient& client) {
      for (; !storm.is_healed(); client.sleep_for(40ms)) {
        client.use_node(node);
        if (client.put_object("busy", std::to_string(node), "w").is_done())
          last_write = storm.elapsed();
      }
    });
  }
  storm.add_invariant("writes go on",
                      [&] { return storm.is_healed() || storm.elapsed() - last_write <= bound; });
  storm.run();
}

KEELSON_PROPERTY(Promises, AllServicesKeepAUsersTextThroughAnyStorm, (const std::string& bytes)) {
  const std::string text = "a \"b\" \\ <c> & d+e/f?%20 \u00e9";
  const ClusterClient::Item item{{"id", text}, {text, text}};
  ClusterStorm storm(context, {.draws_parts = true});
  storm.before_faults([&](ClusterClient& client) {
    insist([&] { return client.create_bucket("mine"); });
    insist([&] { return client.put_object("mine", text, bytes); });
    insist([&] { return client.create_table("mine"); });
    insist([&] { return client.put_item("mine", item); });
    insist([&] { return client.create_queue("mine", {{"VisibilityTimeout", "0"}}); });
    insist([&] { return client.send_message("mine", text); });
  });
  storm.after_faults([&](ClusterClient& client) {
    EXPECT_EQ(insist([&] { return client.get_object("mine", text); }), bytes);
    EXPECT_EQ(insist([&] { return client.list_objects("mine"); }), std::vector{text});
    insist([&] { return client.delete_object("mine", text); });
    EXPECT_EQ(insist([&] { return client.get_object("mine", text); }), std::nullopt);
    EXPECT_EQ(insist([&] { return client.get_item("mine", text); }), item);
    insist([&] { return client.delete_item("mine", text); });
    EXPECT_EQ(insist([&] { return client.get_item("mine", text); }), std::nullopt);
    std::vector<ClusterClient::Message> messages;
    while (messages.empty()) messages = client.receive_messages("mine").value;
    EXPECT_EQ(messages[0].body, text);
    insist([&] { return client.delete_message("mine", messages[0].receipt); });
  });
  storm.run();
}

}  // namespace
}  // namespace keelson::scenarios
