// A cluster grows beyond its founders. Then all founders lose their disks, and start as they did
// the first time: with --bootstrap, and with no peers but each other. A run is of one of two kinds.
//
// BootstrapStorm: a member can reach the founder, which must rejoin, between two spells of faults.
// SecondCluster: no member can, so the founders cannot tell this start from their first one. When
// any one member is back, the second cluster must end for good, and the members must go on.
#include "scenarios/node/storms/bootstrap_storm.h"

#include <fmt/format.h>

#include "scenarios/node/model/model_check.h"
#include "scenarios/node/storms/storm.h"
#include "scenarios/node/storms/storm_ending.h"
#include "scenarios/protocols/s3/s3_client.h"
#include "sim/disk/sim_disk.h"
#include "sim/network/sim_network.h"

namespace keelson::scenarios {

namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr Duration kPatience = seconds(20);

// Repeats each step until the configuration shows it.
void make_voter(Env& env, Node& node, GroupId group, NodeId id) {
  while (true) {
    const raft::Configuration present = node.raft().core(group).configuration();
    const raft::Member* const member = present.find(id);
    if (member != nullptr && member->is_voter) return;
    raft::ConfigurationChange change = raft::Promote{id};
    if (member == nullptr) {
      change = raft::AddLearner{id, Cluster::address(id.value, kRaftPort), {}};
    }
    const Deadline deadline = Deadline::in(env.clock, seconds(1));
    if (node.raft().change_configuration(group, change, present.index, deadline)) continue;
    env.scheduler.sleep_for(milliseconds(20));
  }
}

// Makes every node a voter of every group. Each node tries, as any may lead.
bool grow(RunContext& context, Cluster& cluster) {
  const auto done = std::make_shared<std::size_t>(0);
  std::size_t begun = 0;
  for (std::size_t number = 1; number <= cluster.size(); ++number) {
    begun += cluster.spawn_client(number, [done, size = cluster.size()](Env& env, Node& node) {
      for (NodeId id(1); id.value <= size; id = id.next()) {
        for (const GroupId group : node.raft().groups()) make_voter(env, node, group, id);
      }
      ++*done;
    });
  }
  return context.demand("set-up", "a healthy cluster did not grow", kPatience,
                        [&] { return *done == begun; });
}

// Returns the line of the node's identity file that names its cluster, or "" if it has none.
Bytes founders_on_disk(Cluster& cluster, std::size_t number) {
  const Bytes text = cluster.machine(number).disk().read_visible("IDENTITY").value_or("");
  const std::size_t begin = text.find("founder ");
  return begin == Bytes::npos ? Bytes() : text.substr(begin, text.find('\n', begin) - begin);
}

class BootstrapStorm {
 public:
  explicit BootstrapStorm(RunContext& context) : context_(context), storm_(context, options()) {
    for (std::size_t number = 1; number <= kMembers; ++number) {
      storm_.cluster().set_protocol_version(number, raft::kProtocolVersionMax);
    }
  }

  void run() {
    if (!storm_.set_up() || !grow(context_, storm_.cluster())) return;
    storm_.rage();
    if (context_.report.failed() || !lose_first_disk() || !rage_again()) return;
    if (!context_.demand("not admitted", "n1 did not get its vote back", kPatience,
                         [this] { return storm_.nemesis().budget().harmed_count() == 0; })) {
      return;
    }
    context_.report.reached("bootstrap: the first node was admitted again");
    heal_and_check(storm_);
  }

 private:
  static constexpr std::size_t kMembers = 3;
  static constexpr Duration kSpell = seconds(2);

  // Every fault ends within its spell, and n1's disk is the only one that is damaged.
  static FaultProfile profile() {
    FaultProfile faults;
    faults.none();
    faults.bad_network_per_thousand = 0;
    for (const FaultKind kind :
         {FaultKind::partition, FaultKind::isolate, FaultKind::cut_one_way, FaultKind::crash,
          FaultKind::crash_all, FaultKind::kill, FaultKind::pause, FaultKind::slow_disk,
          FaultKind::reset_connections}) {
      faults.set(kind, 500);
    }
    return faults;
  }

  static StormOptions options() {
    StormOptions storm{.nodes = 1, .safety_span = kSpell, .profile = profile()};
    storm.joiners = kMembers - 1;
    storm.adjust = [](NodeConfig& config) {
      config.bootstrap_wait = NodeConfig().bootstrap_wait;
      config.balance_interval = Duration::zero();  // n1 leads while it admits the others.
    };
    return storm;
  }

  bool lose_first_disk() {
    if (!context_.demand("no progress", "the cluster did not recover", kPatience,
                         [this] { return storm_.core_has_converged(); }) ||
        !context_.run_for(4 * storm_.config().election_timeout)) {
      return false;
    }
    const std::size_t absent = context_.choices.stream("bootstrap/absent").choose(kMembers);
    if (absent != 0) {
      context_.report.reached("bootstrap: only one member could call");
      storm_.nemesis().strike({.kind = FaultKind::crash, .duration = kSpell, .targets = {absent}});
    }
    storm_.nemesis().lose_disk(0);
    if (!context_.demand("not admitted", "n1 joined no cluster", kPatience,
                         [this] { return !founders_on_disk(storm_.cluster(), 1).empty(); })) {
      return false;
    }
    if (founders_on_disk(storm_.cluster(), 1) != founders_on_disk(storm_.cluster(), 2)) {
      context_.fail("bootstrap", "n1 bootstrapped a second cluster while a member was running");
      return false;
    }
    return context_.demand("not admitted", "n1 did not start", kPatience,
                           [this] { return storm_.cluster().node(1) != nullptr; });
  }

  bool rage_again() {
    const sim::TrueTime begin = context_.world.now();
    const FaultPlan plan = draw_fault_plan(context_.choices, kMembers, kSpell, profile());
    for (const FaultAction& action : plan.actions) {
      if (!context_.run_until(begin + action.at)) return false;
      storm_.nemesis().strike(action);
    }
    return context_.run_until(begin + kSpell);
  }

  RunContext& context_;
  Storm storm_;
};

class SecondCluster {
 public:
  explicit SecondCluster(RunContext& context)
      : context_(context),
        chance_(context.choices.stream("bootstrap/second cluster")),
        founders_(1 + chance_.choose(3)),
        cluster_(context.world, config(founders_), nullptr, 1 + chance_.choose(3)),
        client_(context.world.add_machine("client")) {}
  ~SecondCluster() { stop_machines(context_.world); }

  void run() {
    if (!set_up() || !found_again() || !bring_members_back() || !rejoin()) return;
    if (2 * founders_ >= cluster_.size()) return;  // Only `keelsonctl recover` helps then.
    if (ask(1, Call::Kind::get, kPatience).answer.value != Bytes("old")) {
      return context_.fail("bootstrap", "the object of the first cluster is gone");
    }
    context_.report.reached("bootstrap: the first cluster serves again");
  }

 private:
  static NodeConfig config(std::size_t founders) {
    NodeConfig config = scenario_config(founders, 1);
    config.bootstrap_wait = NodeConfig().bootstrap_wait;
    return config;
  }

  // Repeats the call until the node gives an answer of the store, or the time is up.
  S3Answer ask(std::size_t number, Call::Kind kind, Duration patience) {
    S3Answer answer;
    client_.start([&](Env& env) {
      const Deadline end = Deadline::in(env.clock, patience);
      while (env.clock.now() < end.at) {
        S3Client s3(env, Cluster::address(number, kS3Port), "bucket");
        if (kind == Call::Kind::put) (void)s3.create_bucket(end);
        answer = s3.perform("key", {.kind = kind, .value = "old", .expected = {}}, end);
        // A put gets 404 if the node was not ready when the bucket was to be created.
        const bool is_absent = kind == Call::Kind::get && answer.status == 404;
        if (answer.outcome == Outcome::ok || is_absent) return;
        env.scheduler.sleep_for(milliseconds(20));
      }
    });
    (void)context_.run_until([this] { return !client_.is_running(); },
                             context_.world.now() + 2 * patience);
    client_.kill();
    return answer;
  }

  bool set_up() {
    cluster_.start();
    if (ask(1, Call::Kind::put, kPatience).outcome != Outcome::ok) {
      context_.fail("liveness", "a healthy cluster took no writes");
      return false;
    }
    return grow(context_, cluster_) && context_.run_for(seconds(1));
  }

  void wipe_founders() {
    for (std::size_t number = 1; number <= founders_; ++number) {
      cluster_.machine(number).kill();
      cluster_.machine(number).disk().wipe();
    }
    cluster_.start();
  }

  void set_links(std::size_t member, bool are_cut) {
    sim::SimNetwork& network = context_.world.network();
    for (std::size_t founder = 1; founder <= founders_; ++founder) {
      const sim::Machine& from = cluster_.machine(member);
      const sim::Machine& to = cluster_.machine(founder);
      are_cut ? network.cut(from, to) : network.heal(from, to);
    }
  }

  bool found_again() {
    for (std::size_t member = founders_ + 1; member <= cluster_.size(); ++member) {
      set_links(member, true);
    }
    wipe_founders();
    if (!context_.demand("set-up", "the wiped founders did not bootstrap", kPatience,
                         [this] { return cluster_.node(founders_) != nullptr; })) {
      return false;
    }
    // Neither cluster may need to remember anything but what is on its disks.
    for (sim::Machine* const machine : cluster_.machines()) {
      if (!context_.run_for(milliseconds(chance_.choose(300)))) return false;
      if (chance_.choose(3) == 0) machine->crash();
      cluster_.start();
    }
    return true;
  }

  bool members_go_on() {
    for (std::size_t member = founders_ + 1; member <= cluster_.size(); ++member) {
      if (cluster_.start_failure(member).empty()) continue;
      context_.fail("bootstrap", "a node with data yielded to a younger cluster",
                    fmt::format("n{}: {}", member, cluster_.start_failure(member)));
      return false;
    }
    return true;
  }

  bool second_cluster_is_silent() {
    for (std::size_t founder = 1; founder <= founders_; ++founder) {
      if (ask(founder, Call::Kind::get, milliseconds(700)).status != 404) continue;
      context_.fail("bootstrap", "the second cluster serves after it has met the first");
      return false;
    }
    return true;
  }

  // Some members return and are cut off again. A service manager then restarts what has stopped.
  bool bring_members_back() {
    const std::size_t last = founders_ + 1 + chance_.choose(cluster_.size() - founders_);
    for (std::size_t member = founders_ + 1; member <= last; ++member) set_links(member, false);
    if (!context_.run_for(seconds(4)) || !members_go_on() || !second_cluster_is_silent()) {
      return false;
    }
    for (std::size_t member = founders_ + 1; member <= last; ++member) set_links(member, true);
    cluster_.start();
    return second_cluster_is_silent();
  }

  // The operator does what the founders' logs say, and empties their directories.
  bool rejoin() {
    context_.world.network().heal_all();
    wipe_founders();
    for (std::size_t founder = 1; founder <= founders_; ++founder) {
      const auto has_rejoined = [&] {
        return founders_on_disk(cluster_, founder) == founders_on_disk(cluster_, cluster_.size());
      };
      if (!context_.demand("not admitted", "a founder did not rejoin", kPatience, has_rejoined)) {
        return false;
      }
    }
    return members_go_on();
  }

  RunContext& context_;
  sim::ChoiceStream& chance_;
  const std::size_t founders_;
  Cluster cluster_;
  ModelCheck model_{context_, cluster_};
  sim::Machine& client_;
};

void run_either(RunContext& context) {
  if (context.choices.stream("bootstrap/kind").choose(2) == 0) return BootstrapStorm(context).run();
  SecondCluster(context).run();
}

}  // namespace

Scenario bootstrap_storm() {
  return {.name = "bootstrap_again",
          .promise =
              "Founders that lose their disks rejoin the cluster that they grew into. If no member "
              "reaches them and they bootstrap again, the younger cluster stops, never the older.",
          .must_reach = {"bootstrap: only one member could call",
                         "bootstrap: the first node was admitted again",
                         "bootstrap: the first cluster serves again"},
          .run = run_either};
}

}  // namespace keelson::scenarios
