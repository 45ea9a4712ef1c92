// These tests show how verbs and late requests act on a storm. test_verbs.py and
// test_late_requests.py check their output.
#include <keelson/cluster.h>

#include <cstdlib>
#include <iostream>
#include <map>

#include "sim/network/sim_network.h"

namespace keelson::scenarios {
namespace {

using namespace std::chrono_literals;

std::string chosen_variant() {
  const char* const value = std::getenv("VARIANT");
  return value == nullptr ? "" : value;
}

ClusterOptions without_random_faults(Duration span) {
  return {.faults = {.span = span, .actions_most = 0, .bad_conditions = false}};
}

void make_bucket(ClusterClient& s3) {
  s3.until_done([&] { return s3.create_bucket("mine"); });
}

KEELSON_TEST(Passes, WithMarks, .must_reach = {"probes answered 200"}) {
  ClusterStorm storm(context, without_random_faults(500ms));
  storm.add_script([](ClusterScript& s) { s.reached("of the script"); });
  storm.add_client(
      [](ClusterClient& client) { RC_CLASSIFY(client.probe(1).is_done(), "of the client"); });
  storm.run();
}

KEELSON_TEST(Verbs, CalmDownAndGoOn) {
  ClusterStorm storm(context);
  const auto steps = [](ClusterScript& s) {
    // The random faults must not lose the time that has passed before they begin.
    if (chosen_variant() == "before") s.sleep(4s);
    s.strike(FaultKind::crash, NodeId(1), 1h);
    s.calm_down();
    const std::uint64_t starts = s.starts_of(NodeId(1));
    EXPECT_TRUE(s.is_running(NodeId(1)));
    s.strike(FaultKind::crash, NodeId(1), 10ms);
    s.await("start", "no second start", 10s, [&] { return s.starts_of(NodeId(1)) > starts; });
  };
  chosen_variant() == "before" ? storm.add_script(steps) : storm.add_script_under_load(steps);
  storm.run();
}

KEELSON_TEST(Verbs, CalmDownAClient) {
  ClusterStorm storm(context, without_random_faults(500ms));
  int polls = 0;
  storm.add_client([&](ClusterClient& client) {
    for (; !storm.is_healed(); client.sleep_for(10ms)) polls += client.probe(1).is_done();
  });
  storm.add_script_under_load([&](ClusterScript& s) {
    s.sleep(100ms);
    EXPECT_TRUE(storm.strike(chosen_variant() + " user1 for 5s"));
    s.sleep(100ms);
    s.calm_down();
    s.await("poll", "no poll", 2s, [&, before = polls] { return polls > before; });
  });
  storm.run();
}

KEELSON_TEST(Verbs, CalmDownBesideFrozenClocks) {
  ClusterStorm storm(context, without_random_faults(100ms));
  storm.add_script_under_load([](ClusterScript& s) {
    s.strike(FaultKind::freeze_clock, {NodeId(1), NodeId(2)}, 30s);
    s.sleep(200ms);
    s.calm_down();
  });
  storm.run();
}

KEELSON_TEST(Verbs, AreDropped) {
  ClusterStorm storm(context, without_random_faults(100ms));
  storm.add_client([](ClusterClient& client) { client.sleep_for(50ms); });
  storm.add_script_under_load([](ClusterScript& s) {
    const auto crash = [&s] { s.strike(FaultKind::crash, NodeId(1), 10ms); };
    s.sleep(10ms);
    s.strike(FaultKind::crash, chosen_variant() == "skipped" ? "n2" : "user1", 10ms);
    s.sleep(200ms);
    if (chosen_variant() == "skipped" || chosen_variant() == "repeated")
      s.strike(FaultKind::crash, "user1", 10ms);
    if (chosen_variant() == "healed") s.after(1s, crash);
    if (chosen_variant() == "calm") s.after(50ms, crash);
    s.calm_down();
  });
  storm.after_faults([](ClusterClient& client) { client.sleep_for(2s); });
  storm.run();
}

// No nemesis knows of these faults. Each makes the leader's answers to probes late.
KEELSON_TEST(Verbs, StrikeByHand) {
  ClusterStorm storm(context, without_random_faults(5s));
  storm.add_script_under_load([](ClusterScript& s) {
    sim::SimNetwork& network = s.network();
    sim::Machine& leader = s.machine(s.latest_leader());
    const sim::Machine& prober = leader.world().machine("p" + leader.name().substr(1));
    const sim::LinkConditions far{.tail_per_million = 1'000'000, .tail_unit = 500ms};
    const std::map<std::string, std::function<void()>> faults = {
        {"isolate", [&] { network.isolate(leader); }},
        {"cut", [&] { network.cut(leader, prober); }},
        {"hold", [&] { network.hold(prober, leader); }},
        {"clog", [&] { network.clog(leader, prober, 1200ms); }},
        {"conditions", [&] { network.set_conditions(far); }},
        {"slowness", [&] { leader.set_slowness(700ms); }},
        {"pause", [&] { leader.pause(); }}};
    s.sleep(500ms);
    faults.at(chosen_variant())();
    s.sleep(2s);
    network.heal_all();
    leader.set_slowness({});
    leader.resume();
  });
  storm.run();
}

KEELSON_TEST(Probes, AskEachListener) {
  ClusterStorm storm(context, without_random_faults(100ms));
  storm.before_faults([&](ClusterClient& client) {
    using enum ProbedListener;
    for (std::size_t node = 1; node <= client.nodes(); ++node) {
      for (const ProbedListener listener : {s3, dynamodb, sqs, admin}) {
        const ProbeAnswer answer = client.until_done([&] { return client.probe(node, listener); });
        EXPECT_EQ(answer.status, node == storm.leader() ? 200 : 503);
        EXPECT_EQ(answer.term, storm.reigns().back().term.value);
      }
    }
  });
  storm.add_script([](ClusterScript& s) {
    for (const NodeId node : s.nodes()) s.ask_admin(node, {"GET", "/admin/healthz/leader"});
  });
  storm.run();
}

KEELSON_TEST(Workloads, HaveTheirNumberOfOperations) {
  ClusterOptions options = without_random_faults(100ms);
  options.voters = 1;
  if (!chosen_variant().empty()) options.operations_most = std::stoul(chosen_variant());
  ClusterStorm storm(context, options);
  int operations = 0;
  int highest = 0;
  storm.add_workload(rc::gen::inRange(0, 100), [&](ClusterClient& client, int value) {
    client.probe(1);
    highest = std::max(highest, value);
    ++operations;
  });
  storm.run();
  std::cout << "operations " << operations << " highest " << highest << std::endl;
}

// Each client writes rising versions of its own key. Only a careful one names what it replaces.
void write_versions(RunContext& context, bool is_careful) {
  ClusterStorm storm(context);
  std::map<std::string, int> written;
  std::map<const ClusterClient*, std::string> keys;
  storm.before_faults([](auto& db) { db.until_done([&] { return db.create_table("mydocs"); }); });
  storm.add_workload(rc::gen::just(0), [&](ClusterClient& db, int) {
    const std::string key = keys.try_emplace(&db, std::to_string(keys.size())).first->second;
    const int version = ++written[key];
    const ItemExpression is_newer{"attribute_not_exists(id) OR version <= :v", {{":v", version}}};
    db.until_done([&] {
      return db.put_item("mydocs", {{"id", key}, {"version", version}},
                         is_careful ? is_newer : ItemExpression());
    });
  });
  storm.after_faults([&](ClusterClient& db) {
    for (auto& row : db.until_done([&] { return db.scan("mydocs"); }))
      EXPECT_EQ(std::stoi(row["version"]), written[row["id"]]);
  });
  storm.run();
}

KEELSON_TEST(Late, BlindRetry) {
  write_versions(context, /*is_careful=*/false);
}

KEELSON_TEST(Late, CarefulRetry) {
  write_versions(context, /*is_careful=*/true);
}

// A late request must not make a call act twice, or after it was told that it had failed.
KEELSON_TEST(Late, OutcomesStayTrue) {
  ClusterStorm storm(context);
  std::map<std::string, Outcome> outcomes;
  int calls = 0;
  storm.before_faults([](auto& db) { db.until_done([&] { return db.create_table("mine"); }); });
  storm.add_workload(rc::gen::just(0), [&](ClusterClient& db, int) {
    const std::string id = std::to_string(++calls);
    const Outcome outcome = db.update_item("mine", id, {"ADD acts :1", {{":1", 1}}}).outcome;
    outcomes[id] = outcome;
  });
  storm.after_faults([&](ClusterClient& db) {
    for (auto& row : db.until_done([&] { return db.scan("mine"); })) {
      EXPECT_EQ(row["acts"], "1");
      EXPECT_TRUE(outcomes[row["id"]] != Outcome::fail);
    }
  });
  storm.run();
}

KEELSON_TEST(Late, ByName) {
  ClusterStorm storm(context, without_random_faults(1s));
  storm.before_faults(make_bucket);
  storm.add_client([&](ClusterClient& s3) {
    s3.use_node(1);
    EXPECT_TRUE(storm.strike("hold_and_release " + chosen_variant() + " for 3s"));
    for (const char* const body : {"old", "new"})
      s3.until_done([&] { return s3.put_object("mine", "cat", body); });
  });
  storm.after_faults([](ClusterClient& s3) {
    EXPECT_EQ(s3.until_done([&] { return s3.get_object("mine", "cat"); }), "new");
  });
  storm.run();
}

}  // namespace
}  // namespace keelson::scenarios
