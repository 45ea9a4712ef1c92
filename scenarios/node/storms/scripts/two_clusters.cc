// Scripts in which the same machines may found two clusters under one name.
#include <fmt/format.h>

#include "scenarios/node/storms/scripts/rows.h"
#include "sim/disk/sim_disk.h"
#include "sim/network/sim_network.h"

namespace keelson::scenarios::scripts {

using namespace std::chrono_literals;

namespace {

constexpr Duration kJoinBound = 20s;
constexpr std::size_t kObjects = 8;

// Each object has the name of its bucket as its body.
void fill_bucket(BuiltInScript& s, const std::string& bucket) {
  s.insist({"PUT", "/" + bucket});
  for (std::size_t key = 0; key < kObjects; ++key) {
    const HttpResponse put = s.insist({"PUT", fmt::format("/{}/key-{}", bucket, key), {}, bucket});
    s.require(put.status == 200, "liveness", "a healthy cluster took no writes");
  }
}

// The first nodes start again with empty disks.
void wipe_nodes(BuiltInScript& s, std::size_t count) {
  for (NodeId node(1); node.value <= count; node = node.next()) {
    s.kill(node);
    s.disk(node).wipe();
  }
  s.start_nodes();
}

// --- foreign_directory ---

void replace_disk(BuiltInScript& s, NodeId node, const sim::DiskContent& content) {
  s.kill(node);
  s.disk(node).wipe();
  s.disk(node).fill(content);
  s.start_nodes();
}

// The others restart, one after the other, and leadership is offered to the victim.
void disturb_and_look(BuiltInScript& s, NodeId victim, std::string_view when) {
  s.sleep(2s);
  for (const NodeId node : s.nodes()) {
    if (node == victim || s.stream("foreign_directory/story").choose(2) == 0) continue;
    s.strike_until(FaultKind::crash, node, "to restart it")();
    s.sleep(1s);
  }
  for (const NodeId node : s.nodes()) {
    s.spawn_in(node, [victim](Env& env, Node& at) {
      (void)at.raft().transfer_leadership(GroupId(0), victim, Deadline::in(env.clock, 1s));
    });
  }
  s.sleep(2s);
  const auto require = [&](bool holds, const char* what) {
    s.require(holds, "foreign directory", what, fmt::format("{}: {}", when, what));
  };
  for (std::size_t key = 0; key < kObjects; ++key) {
    require(s.insist({"GET", fmt::format("/ours/key-{}", key)}).body == "ours",
            "an acknowledged write is missing");
    require(s.insist({"GET", fmt::format("/strange/key-{}", key)}).status == 404,
            "an object of the other cluster is there");
  }
}

// --- bootstrap_again ---

void make_all_vote(BuiltInScript& s) {
  for (const NodeId node : s.nodes()) {
    for (const GroupId group : s.groups()) s.set_role(group, node, MemberRole::voter);
  }
}

// Returns the line of the node's identity file that names its cluster, or "" if it has none.
Bytes founders_on_disk(BuiltInScript& s, NodeId node) {
  const Bytes text = s.disk(node).read_visible("IDENTITY").value_or("");
  const std::size_t begin = text.find("founder ");
  return begin == Bytes::npos ? Bytes() : text.substr(begin, text.find('\n', begin) - begin);
}

// A member can reach the only founder, which must rejoin, between two spells of faults.
void rejoin_between_faults(BuiltInScript& s) {
  s.options().adjust = [](NodeConfig& config) {
    config.bootstrap_wait = NodeConfig().bootstrap_wait;
    config.balance_interval = Duration::zero();  // n1 leads while it admits the others.
  };
  const StormOptions options = s.options();
  const NodeId founder(1);
  s.start();
  make_all_vote(s);
  s.rage();
  s.await("no progress", "the cluster did not recover", kJoinBound,
          [&] { return s.storm().core_has_converged(); });
  s.sleep(4 * s.config().election_timeout);
  if (const NodeId absent = s.draw_node(s.stream("bootstrap/absent")); absent != founder) {
    s.reached("bootstrap: only one member could call");
    s.strike(FaultKind::crash, absent, options.safety_span);
  }
  s.lose_disk(founder);
  s.await("not admitted", "n1 joined no cluster", kJoinBound,
          [&] { return !founders_on_disk(s, founder).empty(); });
  s.require(founders_on_disk(s, founder) == founders_on_disk(s, founder.next()), "bootstrap",
            "n1 bootstrapped a second cluster while a member was running");
  s.await("not admitted", "n1 did not start", kJoinBound,
          [&] { return s.serving_node(founder) != nullptr; });
  const sim::TrueTime begin = s.now();
  const FaultPlan plan =
      draw_fault_plan(s.context().choices, s.size(), options.safety_span, options.profile);
  for (const FaultAction& action : plan.actions) {
    s.sleep_until(begin + action.at);
    s.storm().nemesis().strike(action);
  }
  s.sleep_until(begin + options.safety_span);
  s.await("not admitted", "n1 did not get its vote back", kJoinBound,
          [&] { return !s.has_damaged_node(); });
  s.reached("bootstrap: the first node was admitted again");
}

// Cuts or heals the links to the founders of the members up to `last`.
void set_links(BuiltInScript& s, NodeId last, bool are_cut) {
  sim::SimNetwork& network = s.network();
  const std::size_t founders = s.config().peers.size();
  for (NodeId member(founders + 1); member <= last; member = member.next()) {
    for (NodeId founder(1); founder.value <= founders; founder = founder.next()) {
      are_cut ? network.cut(s.machine(member), s.machine(founder))
              : network.heal(s.machine(member), s.machine(founder));
    }
  }
}

// The members go on, and no founder says that the first cluster's object does not exist.
void demand_one_cluster(BuiltInScript& s) {
  for (const NodeId node : s.nodes()) {
    if (s.config().peers.contains(node)) {
      s.require(s.ask(node, {"GET", "/old/key-0"}).status != 404, "bootstrap",
                "the second cluster serves after it has met the first");
    } else {
      const std::string& failure = s.cluster().start_failure(s.number_of(node));
      s.require(failure.empty(), "bootstrap", "a node with data yielded to a younger cluster",
                fmt::format("{}: {}", to_string(node), failure));
    }
  }
}

// No member can reach the founders, so they cannot tell this start from their first one. When any
// one member is back, the second cluster must end for good, and the members must go on.
void found_second_cluster(BuiltInScript& s) {
  sim::ChoiceStream& chance = s.stream("bootstrap/second cluster");
  const std::size_t founders = 1 + chance.choose(3);
  StormOptions& options = s.options();
  options.own_cluster = scenario_config(founders, 1);
  options.own_cluster->bootstrap_wait = NodeConfig().bootstrap_wait;
  options.joiners = 1 + chance.choose(3);
  options.probes = false;  // Two clusters have two leaders.
  s.start();
  fill_bucket(s, "old");
  make_all_vote(s);
  s.sleep(1s);
  s.end_logs();
  s.end_supervision();
  set_links(s, s.nodes().back(), /*are_cut=*/true);
  wipe_nodes(s, founders);
  s.await("set-up", "the wiped founders did not bootstrap", kJoinBound,
          [&] { return s.serving_node(NodeId(founders)) != nullptr; });
  // Neither cluster may need to remember anything but what is on its disks.
  for (sim::Machine* const machine : s.cluster().machines()) {
    s.sleep(1ms * chance.choose(300));
    if (chance.choose(3) == 0) machine->crash();
    s.start_nodes();
  }
  // Some members return and are cut off again. A service manager then restarts what has stopped.
  const NodeId last(founders + 1 + chance.choose(s.size() - founders));
  set_links(s, last, /*are_cut=*/false);
  s.sleep(4s);
  demand_one_cluster(s);
  set_links(s, last, /*are_cut=*/true);
  s.start_nodes();
  s.sleep(700ms);
  demand_one_cluster(s);
  // The operator does what the founders' logs say, and empties their directories.
  s.network().heal_all();
  wipe_nodes(s, founders);
  for (NodeId founder(1); founder.value <= founders; founder = founder.next()) {
    s.await("not admitted", "a founder did not rejoin", kJoinBound,
            [&] { return founders_on_disk(s, founder) == founders_on_disk(s, s.nodes().back()); });
  }
  demand_one_cluster(s);
  if (2 * founders >= s.size()) return s.finish_unhealed();  // Only `keelsonctl recover` helps.
  s.require(s.insist({"GET", "/old/key-0"}).body == "old", "bootstrap",
            "the object of the first cluster is gone");
  s.reached("bootstrap: the first cluster serves again");
}

// The same machines found a cluster twice, under one name, as a test and a production cluster may
// have one. Then a node of the second starts with its disk of the first. Whatever the others do
// meanwhile, and whoever is asked to lead: what the second has acknowledged is there, and nothing
// of the first. In the end the node is given an empty disk, and is a voter again.
void foreign_directory(BuiltInScript& s) {
  sim::ChoiceStream& chance = s.stream("foreign_directory/story");
  s.options().own_cluster = scenario_config(3, 1 + chance.choose(2));
  const NodeId victim = s.draw_node(chance);
  s.start();
  fill_bucket(s, "strange");
  s.kill(victim);
  const sim::DiskContent foreign = s.disk(victim).visible_content();
  s.end_logs();
  wipe_nodes(s, s.size());
  fill_bucket(s, "ours");
  s.excuse_ends_of(victim);
  replace_disk(s, victim, foreign);
  disturb_and_look(s, victim, "with a directory of another cluster");
  replace_disk(s, victim, {});
  s.await("no voter", "a node with an empty directory did not become a voter", kJoinBound, [&] {
    Node* const node = s.serving_node(victim);
    return node != nullptr && node->foreign_peers().empty() &&
           node->raft().core(GroupId(0)).configuration().is_voter(victim);
  });
  disturb_and_look(s, victim, "after the node was given an empty directory");
}

// A cluster grows beyond its founders. Then all founders lose their disks, and start as they did
// the first time: with --bootstrap, and with no peers but each other.
void bootstrap_again(BuiltInScript& s) {
  s.stream("bootstrap/kind").choose(2) == 0 ? rejoin_between_faults(s) : found_second_cluster(s);
}

}  // namespace

ScenarioRows two_clusters_rows() {
  using enum FaultKind;
  // clang-format off
  return {
    {.name = "foreign_directory",
     .promise = "A node with the directory of another cluster of the same name is refused: nothing "
                "that was acknowledged is lost, and nothing strange appears.",
     .paths = {"transport: data directory of another cluster refused",
               "raft: lost disk admitted as learner"},
     .options = {.probes = false},
     .script = foreign_directory,
     .without = {{Oracle::logs,
                  "Once there are two clusters, a node may have the log of either cluster."}}},
    // Every fault ends within its spell, and only founders lose data.
    {.name = "bootstrap_again",
     .promise = "Founders that lose their disks rejoin the cluster that they grew into. If no "
                "member reaches them and they bootstrap again, the younger cluster stops, never "
                "the older.",
     .paths = {"bootstrap: only one member could call",
               "bootstrap: the first node was admitted again",
               "bootstrap: the first cluster serves again"},
     .options = {.nodes = 1, .safety_span = 2s,
                 .profile = only(
                     {{partition, 500}, {isolate, 500}, {cut_one_way, 500}, {crash, 500},
                      {crash_all, 500}, {kill, 500}, {pause, 500}, {slow_disk, 500},
                      {reset_connections, 500}},
                     {.bad_network_per_thousand = 0}),
                 .joiners = 2, .has_old_nodes = false},
     .script = bootstrap_again,
     .without = {{Oracle::logs, "In half of the runs two clusters come to run side by side."}}},
  };
  // clang-format on
}

}  // namespace keelson::scenarios::scripts
