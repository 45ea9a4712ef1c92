// The verbs that strike faults, as the script of a user's test has them.
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <gtest/gtest.h>

#include <map>
#include <set>

#include "scenarios/base/faults/fault_event.h"
#include "scenarios/base/faults/fault_table.h"
#include "scenarios/base/run.h"
#include "scenarios/node/storms/built_in_script.h"
#include "scenarios/node/storms/user/user_storm.h"
#include "sim/disk/sim_disk.h"
#include "sim/network/sim_network.h"

namespace keelson::scenarios {
namespace verbs_test {

using namespace std::chrono_literals;
using Names = std::set<std::string>;
using Steps = std::function<void(ClusterScript&)>;

constexpr NodeId n1(1), n2(2), n3(3), n4(4), n5(5);

struct Played {
  RunResult result;
  std::vector<FaultEvent> faults;

  std::string failure() const { return result.failure.value_or(Failure()).message; }
  std::vector<std::string> identities() const {
    std::vector<std::string> all;
    for (const FaultEvent& fault : faults) all.push_back(identity_of(fault));
    return all;
  }
};

// No random fault strikes.
ClusterOptions quiet(std::size_t voters) {
  return {.voters = voters,
          .draws_parts = false,
          .faults = {.span = 100ms, .actions_most = 0, .bad_conditions = false}};
}

Played play(const ClusterOptions& options, const std::function<void(UserStorm&)>& fill,
            std::uint64_t seed = 1) {
  Played played;
  const auto run = [&](RunContext& context) {
    UserStorm storm(context, options);
    fill(storm);
    storm.run();
  };
  bool is_healed = false;
  const auto hear = [&](const sim::TraceEvent& event) {
    is_healed = is_healed || event.as<HealingEvent>() != nullptr;
    if (const auto* const fault = event.as<FaultEvent>(); fault != nullptr && !is_healed)
      played.faults.push_back(*fault);
  };
  sim::Choices choices(seed);
  played.result = run_scenario({.name = "test", .promise = {}, .must_reach = {}, .run = run},
                               choices, {.listener = hear});
  return played;
}

Played play_steps(const ClusterOptions& options, const Steps& steps, std::uint64_t seed = 1) {
  const auto fill = [&](UserStorm& storm) { storm.add_script(steps); };
  return play(options, fill, seed);
}

// --- what happens in the world ---

enum class Sign {
  silent_link,
  no_client,
  ended,
  stalled,
  slow_disk,
  no_space,
  disk_error,
  damage,
  stepped_clock,
  frozen_clock
};

// Witness: runs fibers in each node's process, which use its links and its disk. It knows nothing
// of the nemesis.
class Witness {
 public:
  // The nodes are connected when it returns.
  void start(ClusterScript& s) {
    for (const NodeId node : s.nodes()) {
      seen_[node].starts = s.starts_of(node);
      s.machine(node).spawn("witness", [this, &s, node](Env& env) { live(s, env, node); });
    }
    s.sleep(50ms);
  }

  void watch(ClusterScript& s, Duration span) {
    for (const sim::TrueTime end = s.now() + span; s.now() < end; s.sleep(5ms)) {
      for (const NodeId node : s.nodes()) look_at(s, node);
      for (const auto& [link, time] : heard_) {
        if (s.now() - time > kLong) signs[Sign::silent_link].insert(link);
      }
    }
    is_over_ = true;
  }

  // It has the machines with each sign, or links such as "n1>n2".
  std::map<Sign, Names> signs;

 private:
  static constexpr Duration kLong = 150ms;

  struct Seen {
    std::uint64_t starts = 0;
    sim::TrueTime ticked;
    sim::TrueTime synced;
    bool lacks_space = false;
  };

  void live(ClusterScript& s, Env& env, NodeId node) {
    TaskGroup fibers(env.scheduler);
    fibers.spawn("listener", [&] { listen(s, env, node); });
    env.scheduler.sleep_for(10ms);
    fibers.spawn("disk user", [&] { use_disk(s, env, node); });
    for (const NodeId peer : s.nodes()) {
      if (peer != node) fibers.spawn("talker", [&, peer] { talk(node, peer, env); });
    }
    while (!is_over_ && !env.stop_requested.wait(Deadline::in(env.clock, 5ms)))
      seen_[node].ticked = s.now();
    fibers.stop();
  }

  void look_at(ClusterScript& s, NodeId node) {
    sim::Machine& machine = s.machine(node);
    const Seen& seen = seen_[node];
    sim::Machine& client = machine.world().machine("user1");
    const std::pair<Sign, bool> found[] = {
        {Sign::no_client, s.network().is_cut(client, machine)},
        {Sign::ended, !machine.is_running() || machine.incarnation() != seen.starts},
        {Sign::stalled, s.now() - seen.ticked > kLong},
        {Sign::slow_disk, s.now() - seen.synced > kLong},
        {Sign::no_space, seen.lacks_space},
        {Sign::disk_error, machine.disk().last_error_at().has_value()},
        {Sign::damage, machine.disk().is_harmed() || !machine.disk().has_visible_files()},
        {Sign::stepped_clock, machine.clock().wall_ms() - client.clock().wall_ms() > 100},
        {Sign::frozen_clock, machine.clock().is_frozen()}};
    for (const auto& [sign, is_found] : found) {
      if (is_found) signs[sign].insert(machine.name());
    }
  }

  static void talk(NodeId node, NodeId peer, Env& env) {
    const auto connection = env.network.connect(to_string(peer) + ":1", Deadline::never());
    const Bytes digit = std::to_string(node.value);
    while (connection && (*connection)->write(digit, Deadline::never()))
      env.scheduler.sleep_for(10ms);
  }

  void listen(ClusterScript& s, Env& env, NodeId node) {
    const auto listener = env.network.listen(to_string(node) + ":1");
    TaskGroup readers(env.scheduler);
    while (auto accepted = (*listener)->accept(Deadline::never())) {
      readers.spawn("reader", [&, from = std::shared_ptr<Connection>(*std::move(accepted))] {
        for (std::array<char, 1> digit;;) {
          const auto bytes = from->read(digit, Deadline::never());
          if (!bytes || *bytes == 0) return;
          heard_[fmt::format("n{}>{}", digit[0], to_string(node))] = s.now();
        }
      });
    }
  }

  // The node writes its log all the time, but does not read it.
  void use_disk(ClusterScript& s, Env& env, NodeId node) {
    constexpr Deadline kNever = Deadline::never();
    const auto names = env.disk.list("wal", kNever);
    const auto is_log = [](const std::string& name) { return name.ends_with(".log"); };
    const auto log =
        env.disk.open("wal/" + *std::ranges::find_if(*names, is_log), OpenMode::existing, kNever);
    const auto own = env.disk.open("witness", OpenMode::create, kNever);
    for (std::uint64_t end = 0;; end += 4096, env.scheduler.sleep_for(20ms)) {
      std::array<char, 1> byte;
      (void)(*log)->pread(byte, 0, kNever);
      const auto written = (*own)->pwrite(Bytes(4096, 'w'), end, kNever);
      seen_[node].lacks_space = !written && written.error().code == ErrorCode::no_space;
      (void)(*own)->sync(kNever);
      seen_[node].synced = s.now();
    }
  }

  bool is_over_ = false;
  std::map<NodeId, Seen> seen_;
  std::map<std::string, sim::TrueTime> heard_;  // By link.
};

// --- what a report says ---

// Returns whether a fault with this report silences the link from one machine to the other.
bool report_silences(const FaultEvent& fault, const std::string& from, const std::string& to) {
  const std::vector<std::string>& named = fault.machines;
  const auto rank = [&](const std::string& name) {
    return std::ranges::find(named, name) - named.begin();
  };
  const auto is_named = [&](const std::string& name) { return rank(name) < std::ssize(named); };
  if (fault.name == "partition") return is_named(from) != is_named(to);
  if (fault.name == "cut_sends") return from == named[0];
  if (fault.name == "cut_receives") return to == named[0];
  if (fault.name == "ring") return std::abs(from[1] - to[1]) % 3 != 1;
  if (fault.name == "bridge")
    return rank(from) > 0 && rank(to) > 0 && (rank(from) <= 2) != (rank(to) <= 2);
  if (fault_named(fault.name).machines == FaultRow::Machines::two)
    return from == named[0] && to == named[1];
  return from == named[0] || to == named[0];
}

Names victims_by_report(const std::vector<FaultEvent>& faults, Sign sign) {
  const Names all{"n1", "n2", "n3", "n4", "n5"};
  Names victims;
  for (const FaultEvent& fault : faults) {
    if (sign != Sign::silent_link) {
      victims.insert(fault.machines.begin(), fault.machines.end());
      if (fault.machines.empty()) victims = all;
      continue;
    }
    for (const std::string& from : all) {
      for (const std::string& to : all) {
        if (from != to && report_silences(fault, from, to)) victims.insert(from + ">" + to);
      }
    }
  }
  return victims;
}

struct Row {
  FaultKind kind;
  Sign sign;
  std::vector<std::string> report = {"n2", "n4"};  // The machines of each fault.
  std::vector<NodeId> targets = {n2, n4};
  Duration amount = {};
};

std::vector<Row> rows() {
  using enum FaultKind;
  constexpr Sign kLink = Sign::silent_link;
  return {{partition, kLink, {"n2 n4"}},
          {isolate, kLink},
          {cut_sends, kLink},
          {cut_receives, kLink},
          {cut_one_way, kLink, {"n2 n4"}},
          {ring, kLink, {""}, {}},
          {bridge, kLink, {"n4 n1 n2 n3 n5"}, {n4}},
          {swizzle, kLink, {"n4 n1 n2 n3 n5"}, {n4}},
          {hold_and_release, kLink, {"n2 n4"}},
          {.kind = clog, .sign = kLink, .report = {"n2 n4"}, .amount = 400ms},
          {reset_connections, kLink},
          {cut_clients, Sign::no_client},
          {crash, Sign::ended},
          {crash_all, Sign::ended, {""}, {}},
          {kill, Sign::ended},
          {stop, Sign::ended},
          {.kind = crash_loop, .sign = Sign::ended, .amount = 100ms},
          {pause, Sign::stalled},
          {.kind = slow_machine, .sign = Sign::stalled, .amount = 300ms},
          {.kind = slow_disk, .sign = Sign::slow_disk, .amount = 300ms},
          {stuck_disk, Sign::slow_disk},
          {full_disk, Sign::no_space},
          {read_error, Sign::disk_error},
          {write_error, Sign::disk_error},
          {sync_error, Sign::disk_error},
          {rot, Sign::damage},
          {misdirected_write, Sign::damage},
          {misplaced_block, Sign::damage},
          {wiped_disk, Sign::damage},
          {.kind = step_wall_clock, .sign = Sign::stepped_clock, .amount = 5s},
          {freeze_clock, Sign::frozen_clock}};
}

TEST(VerbsTest, EachKindOfFaultStrikesExactlyTheMachinesThatItsReportNames) {
  std::set<FaultKind> kinds;
  for (const Row& row : rows()) {
    SCOPED_TRACE(name_of(row.kind));
    kinds.insert(row.kind);
    Witness witness;
    const Played played = play(quiet(5), [&](UserStorm& storm) {
      storm.add_client([](ClusterClient&) {});
      storm.add_script([&](ClusterScript& s) {
        if (row.kind == FaultKind::misplaced_block) {
          for (const NodeId node : row.targets) s.compact(node);
        }
        witness.start(s);
        s.strike(row.kind, row.targets, 800ms, row.amount);
        witness.watch(s, 800ms);
      });
    });
    EXPECT_EQ(played.failure(), "");
    std::vector<std::string> report;
    for (const FaultEvent& fault : played.faults) {
      EXPECT_EQ(fault.name, name_of(row.kind));
      report.push_back(fmt::to_string(fmt::join(fault.machines, " ")));
    }
    EXPECT_EQ(report, row.report);
    EXPECT_FALSE(witness.signs[row.sign].empty());
    EXPECT_EQ(witness.signs[row.sign], victims_by_report(played.faults, row.sign));
  }
  EXPECT_EQ(kinds.size(), kFaultKinds);
}

TEST(VerbsTest, AllWaysToNameMachinesStrikeTheSame) {
  constexpr FaultKind kCrash = FaultKind::crash;
  const std::vector<std::string> both{"crash n1", "crash n2"};
  const Steps ways[] = {
      [](ClusterScript& s) {
        s.strike(kCrash, {n1, n2}, 1s);
      },
      [](ClusterScript& s) {
        s.strike(kCrash, {1, 2}, 1s);
      },
      [](ClusterScript& s) {
        s.strike(kCrash, std::vector<std::size_t>{1, 2}, 1s);
      },
      [](ClusterScript& s) {
        s.strike(kCrash, {"n1", std::string("n2")}, 1s);
      },
      [](ClusterScript& s) {
        const std::set<std::size_t> numbers{1, 2};
        s.strike(kCrash, {numbers.begin(), numbers.end()}, 1s);
      },
      [](ClusterScript& s) {
        s.after(1s, s.strike_until(kCrash, {n1, n2}, "for a second"));
      },
      [](ClusterScript& s) {
        auto& built_in = static_cast<BuiltInScript&>(s);
        built_in.storm().nemesis().strike({.kind = kCrash, .duration = 1s, .targets = {0, 1}});
      }};
  for (const Steps& strike : ways) {
    const Played played = play_steps(quiet(3), [&](ClusterScript& s) {
      strike(s);
      s.sleep(900ms);
      for (const NodeId node : s.nodes()) EXPECT_EQ(s.is_running(node), node == n3);
      s.sleep(200ms);
      for (const NodeId node : s.nodes()) EXPECT_TRUE(s.is_running(node));
    });
    EXPECT_EQ(played.failure(), "");
    EXPECT_EQ(played.identities(), both);
  }
  ClusterOptions with_line = quiet(3);
  with_line.script = {"at 10ms: crash n1 n2 for 1s"};
  const Played played = play(with_line, [](UserStorm&) {});
  EXPECT_EQ(played.identities(), both);
  EXPECT_GE(played.result.faults.at("machine.crash").effective, 2U);
}

TEST(VerbsTest, AVerbKnowsTheRolesOfALine) {
  std::string leader;
  const Played played = play_steps(quiet(3), [&](ClusterScript& s) {
    leader = to_string(s.latest_leader());
    s.strike(FaultKind::cut_one_way, {"follower", "leader"}, 100ms);
  });
  ASSERT_EQ(played.faults.size(), 1U);
  EXPECT_NE(played.faults[0].machines[0], leader);
  EXPECT_EQ(played.faults[0].machines[1], leader);
}

TEST(VerbsTest, TheScriptsOwnClientIsCutOffWithTheOthers) {
  const Played played = play_steps(quiet(3), [](ClusterScript& s) {
    const HttpRequest request{"GET", "/healthz"};
    const auto heal = s.strike_until(FaultKind::cut_clients, n2, "for two requests");
    EXPECT_EQ(s.ask(n1, request).status, 200);
    EXPECT_EQ(s.ask(n2, request).status, 0);
    heal();
    EXPECT_EQ(s.ask(n2, request).status, 200);
  });
  EXPECT_EQ(played.failure(), "");
}

TEST(VerbsTest, DamageBeyondTheBudgetIsNeitherDoneNorReported) {
  const Played played = play_steps(quiet(3), [](ClusterScript& s) {
    s.strike(FaultKind::wiped_disk, {n1, n2}, 100ms);
    EXPECT_TRUE(s.is_running(n2));
    s.await_voters();
  });
  EXPECT_EQ(played.failure(), "");
  EXPECT_EQ(played.identities(), std::vector<std::string>{"wiped_disk n1"});
  EXPECT_TRUE(played.result.evidence.warnings.contains(
      "'wiped_disk n1 n2' was skipped, because the cluster of that run need not survive it"));
}

TEST(VerbsTest, AnArgumentThatAFaultHasNoUseForGetsAWarning) {
  using enum FaultKind;
  const std::tuple<Steps, const char*, const char*> rows[] = {
      {[](ClusterScript& s) { s.strike(crash_all, s.nodes(), 100ms); }, "crash_all",
       "'crash_all' strikes all nodes, so its targets have no effect"},
      {[](ClusterScript& s) { s.strike(partition, s.nodes(), 100ms); }, "partition n1",
       "'partition' takes one side and got all nodes, so it cuts off only the first"},
      {[](ClusterScript& s) { s.strike(cut_one_way, s.nodes(), 100ms); }, "cut_one_way n1 n2",
       "'cut_one_way' takes two machines, so it spares the others"},
      {[](ClusterScript& s) { s.strike(crash, n1, 100ms, 1s); }, "crash n1",
       "'crash' takes no amount, so its amount has no effect"}};
  for (const auto& [steps, fault, warning] : rows) {
    const Played played = play_steps(quiet(3), steps);
    EXPECT_EQ(played.failure(), "");
    EXPECT_EQ(played.identities(), std::vector<std::string>{fault});
    EXPECT_TRUE(played.result.evidence.warnings.contains(warning)) << warning;
  }
}

TEST(VerbsTest, TheStormWaitsForTheEndOfAFaultUnlessItLastsUntilTheHealing) {
  const auto length_of_run = [](FaultKind kind, Duration duration) {
    const Played played =
        play_steps(quiet(3), [&](ClusterScript& s) { s.strike(kind, n1, duration); });
    EXPECT_EQ(played.failure(), "");
    return Duration(played.result.virtual_ns);
  };
  EXPECT_GT(length_of_run(FaultKind::freeze_clock, 15s), 15s);
  EXPECT_LT(length_of_run(FaultKind::crash, 1h), 15s);
}

// --- leases ---

TEST(VerbsTest, ATestThatMayStopAClockHasNoLeaseUnlessItAsks) {
  const std::function<void(UserStorm&)> ways[] = {
      [](UserStorm& storm) {
        storm.add_script([](ClusterScript& s) {
          s.strike(FaultKind::freeze_clock, s.latest_leader(), 1500ms);
          s.strike(FaultKind::isolate, s.latest_leader(), 2s);
        });
      },
      [](UserStorm& storm) {
        storm.add_client([&storm](ClusterClient&) {
          EXPECT_TRUE(storm.strike("freeze_clock leader for 1500ms"));
          EXPECT_TRUE(storm.strike("isolate leader for 2s"));
        });
      },
      [](UserStorm& storm) {
        storm.add_client([&storm](ClusterClient&) {
          storm.cluster().machine(storm.leader()).clock().freeze(1500ms);
          EXPECT_TRUE(storm.strike("isolate leader for 2s"));
        });
      }};
  ClusterOptions drifting = quiet(3);
  drifting.faults.drift_ppm_most = 200'000;
  bool has_drawn_lease = false;
  for (std::uint64_t seed = 1; seed <= 4; ++seed) {
    const auto has_lease = [](const Played& played) {
      EXPECT_EQ(played.failure(), "");
      return played.result.counts.contains("leases seen");
    };
    const auto nothing = [](UserStorm&) {};
    for (const auto& way : ways) EXPECT_FALSE(has_lease(play(quiet(3), way, seed))) << seed;
    EXPECT_FALSE(has_lease(play(drifting, nothing, seed))) << seed;
    has_drawn_lease |= has_lease(play(quiet(3), nothing, seed));
  }
  EXPECT_TRUE(has_drawn_lease);
}

TEST(VerbsTest, DriftThatAnAskedLeaseNeedNotSurviveIsRefused) {
  const auto is_taken = [](std::uint64_t lease_ms, std::int32_t drift_ppm) {
    return storm_with({.faults = {.drift_ppm_most = drift_ppm},
                       .settings = {{"election-timeout-ms", 1000}, {"lease-ms", lease_ms}}})
        .has_value();
  };
  EXPECT_TRUE(is_taken(900, 50'000));
  EXPECT_FALSE(is_taken(900, 60'000));
  EXPECT_TRUE(is_taken(500, 300'000));
}

// --- mistakes ---

TEST(VerbsDeathTest, AFaultThatDoesNotFitIsRefusedWithItsCause) {
  using enum FaultKind;
  const std::pair<const char*, Steps> mistakes[] = {
      {"needs a machine", [](ClusterScript& s) { s.strike(crash, {}, 1s); }},
      {"takes two machines", [](ClusterScript& s) { s.strike(clog, n1, 1s); }},
      {"'n1' is repeated",
       [](ClusterScript& s) {
         s.strike(kill, {n1, n1}, 1s);
       }},
      {"names n5, but", [](ClusterScript& s) { s.strike(crash, n5, 1s); }},
      {"names node 0", [](ClusterScript& s) { s.strike(crash, {0}, 1s); }},
      {"'laeder' is not a machine", [](ClusterScript& s) { s.strike(crash, "laeder", 1s); }},
      {"must not be negative", [](ClusterScript& s) { s.strike(crash, n1, -1s); }},
      {"needs a duration", [](ClusterScript& s) { s.strike_until(swizzle, n1, "for good"); }},
      {"asked for read leases", [](ClusterScript& s) { s.strike(freeze_clock, n1, 1s); }}};
  ClusterOptions options = quiet(3);
  options.settings = {{"lease-ms", 100}};
  for (const auto& [cause, steps] : mistakes) EXPECT_DEATH(play_steps(options, steps), cause);
}

}  // namespace verbs_test
}  // namespace keelson::scenarios
