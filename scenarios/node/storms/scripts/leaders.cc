// Elections, and the time for which a cluster lacks a leader.
#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <set>

#include "scenarios/node/model/model.h"
#include "scenarios/node/storms/scripts/rows.h"
#include "scenarios/node/workloads/operation_paths.h"

namespace keelson::scenarios::scripts {

using namespace std::chrono_literals;

namespace {

// Makes nodes stand at the same time, and restarts them around the election. A restarted node then
// has a vote for itself, and must find out whether it may skip the wait for leases.
struct SplitVotes {
  static constexpr Duration kTimeout = 300ms;
  static constexpr Duration kRound = 5 * kTimeout;
  static constexpr int kRounds = 4;

  // The leader goes. On slow links, the second node to time out has not heard of the first yet.
  void begin_round() {
    chance.begin_item();
    const FaultKind loss = chance.chance(600'000) ? FaultKind::kill : FaultKind::isolate;
    s.strike(loss, s.latest_leader(), kTimeout + up_to(kTimeout));
    s.after(kTimeout * 3 / 4, [this] {
      for (const NodeId from : s.nodes()) {
        for (const NodeId to : s.nodes()) {
          if (from != to) s.strike(FaultKind::clog, {from, to}, kTimeout * 3 / 2, kTimeout / 4);
        }
      }
    });
    for (const int timeouts : {3, 4}) {
      s.after(timeouts * kTimeout + up_to(kTimeout), [this] { restart_some(); });
    }
  }

  // The term ends without a winner if all nodes go down before the votes have arrived.
  void on_split_vote() {
    s.reached("storm: two nodes stood in one term");
    chance.begin_item();
    if (!chance.chance(350'000)) return;
    s.after(up_to(kTimeout / 2), [this] {
      for (const NodeId node : s.nodes()) restart(node, kTimeout / 2);
    });
  }

  void restart_some() {
    chance.begin_item();
    const auto share = pick<std::uint32_t>(chance, {0, 0, 400'000, 1'000'000});
    const bool spares_leader = chance.chance(600'000);
    const raft::Term term = s.storm().claim().latest().value_or(Reign{}).term;
    for (const NodeId node : s.nodes()) {
      chance.begin_item();
      const bool leads = node == s.latest_leader();
      const bool has_lost = !leads && candidates[term].contains(node);
      if (has_lost) s.reached("storm: the loser of an election restarted");
      if (has_lost || (chance.chance(share) && !(leads && spares_leader))) restart(node, {});
    }
  }

  // A node takes no shortcut until all peers have answered it, and those notice a kill sooner.
  void restart(NodeId node, Duration down_for) {
    chance.begin_item();
    const FaultKind kind = chance.chance(250'000) ? FaultKind::crash : FaultKind::kill;
    s.strike(kind, node, down_for + 1ms + up_to(kTimeout / 30));
  }

  void watch_candidates() {
    for (const NodeId id : s.nodes()) {
      Node* const node = s.serving_node(id);
      if (node == nullptr) continue;
      const raft::Raft& core = node->raft().core(GroupId(0));
      if (core.role() != raft::Role::candidate) continue;
      std::set<NodeId>& rivals = candidates[core.current_term()];
      if (rivals.insert(id).second && rivals.size() == 2) on_split_vote();
    }
    if (!s.storm().nemesis().is_over()) s.after(kTimeout / 30, [this] { watch_candidates(); });
  }

  Duration up_to(Duration most) { return most * static_cast<int>(chance.choose(101)) / 100; }

  BuiltInScript& s;
  sim::ChoiceStream& chance = s.stream("split_votes/script");
  std::map<raft::Term, std::set<NodeId>> candidates = {};
};

// It holds the times at which probes began that were answered 200.
using Greens = std::set<sim::TrueTime>;

// Asks as a balancer does: every node, over and over. A probe that hangs holds up no other.
void probe_all(BuiltInScript& s, Env& env, Greens& greens) {
  const Duration timeout = s.config().election_timeout;
  for (TaskGroup probes(env.scheduler);; env.scheduler.sleep_for(timeout / 25)) {
    for (const NodeId node : s.nodes()) {
      probes.spawn("balancer's probe", [&, node, start = s.now()] {
        const Exchange got = send_request(env, s.endpoint(node), {.target = leader_target("s3")},
                                          Deadline::in(env.clock, timeout));
        if (got.status == 200) greens.insert(start);
      });
    }
  }
}

// From now on, and for some election timeouts, there is never no leader for half of one. `before`
// is the reign that the fault has struck.
void demand_leader(BuiltInScript& s, Greens& greens, const Reign& before, const char* since_when) {
  const Duration timeout = s.config().election_timeout;
  const sim::TrueTime begin = s.now();
  greens = {begin};
  const bool was_full = s.holds_by(begin + 2 * timeout, [&s, leader = s.latest_leader()] {
    Node* const node = s.serving_node(leader);
    return node != nullptr && node->raft().disk_is_full();
  });
  s.sleep_until(begin + 4 * timeout);
  const std::int64_t terms = s.storm().claim().latest()->term.value - before.term.value;
  // Such a leader refuses writes that the others could take.
  s.require(!was_full || terms > 0, "without leader",
            "a leader with a full disk did not hand over");
  greens.insert(s.now());
  Duration longest{};
  for (auto next = std::next(greens.begin()); next != greens.end(); ++next)
    longest = std::max<Duration>(longest, *next - *std::prev(next));
  // In a term without a leader, the candidates stood at the same instant and shared the votes,
  // which chance alone decides. The next election comes within two election timeouts.
  const Duration bound = timeout / 2 + 2 * timeout * std::max<std::int64_t>(terms - 1, 0);
  s.require(longest <= bound, "without leader", since_when,
            fmt::format("the cluster was without a leader for {} after {}; the bound is {}",
                        say(longest), since_when, say(bound)));
}

void split_votes(BuiltInScript& s) {
  SplitVotes story{s};
  StormOptions& options = s.options();
  options.operations_per_thousand = story.chance.chance(300'000) ? 1000 : 0;
  options.nodes = story.chance.chance(300'000) ? 3 : 5;
  options.safety_span = SplitVotes::kRounds * SplitVotes::kRound;
  options.profile.slot = SplitVotes::kRound / 2;
  options.adjust = [](NodeConfig& config) {
    config.election_timeout = SplitVotes::kTimeout;
    config.heartbeat_interval = SplitVotes::kTimeout / 3;
    config.lease = SplitVotes::kTimeout * 9 / 10;
  };
  // The followers of a leader without leases need not wait for it when it is killed.
  const NodeId without_lease(s.stream("split_votes/leases").rarely(300'000, 3));
  s.set_flags([without_lease](NodeConfig& config) {
    if (config.node_id == without_lease) config.lease = Duration::zero();
  });
  s.start();
  for (int round = 0; round < SplitVotes::kRounds; ++round)
    s.after(round * SplitVotes::kRound, [&story] { story.begin_round(); });
  story.watch_candidates();
  s.rage();
  s.finish();
}

// Three ways to lose a leader that need not cost an election timeout, in a drawn order: it is cut
// off from its peers for about as long as it takes to give up, its disk fills up, or it is told to
// stop.
void without_leader(BuiltInScript& s) {
  sim::ChoiceStream& chance = s.stream("without_leader/story");
  const Duration timeout = s.config().election_timeout;
  Greens greens;
  s.start();
  s.client_machine().start([&](Env& env) { probe_all(s, env, greens); });
  const std::size_t first = chance.choose(3);
  for (std::size_t turn = first; turn < first + 3; ++turn) {
    s.sleep(6 * timeout);  // The leader has led for a while, and all have caught up.
    const Reign before = *s.storm().claim().latest();
    if (turn % 3 == 0) {
      const Duration cut = timeout / 100 * static_cast<std::int64_t>(80 + chance.choose(100));
      s.strike(FaultKind::isolate, s.latest_leader(), cut);
      s.sleep(cut);
      demand_leader(s, greens, before, "its leader could reach the others again after a short cut");
      s.reached("without leader: a cut was over");
    } else if (turn % 3 == 1) {
      s.storm().nemesis().strike({.kind = FaultKind::full_disk,
                                  .duration = 6 * timeout,
                                  .targets = {s.number_of(s.latest_leader()) - 1},
                                  .bytes = s.config().disk_reserve_bytes * 3 / 4});
      demand_leader(s, greens, before, "its leader's disk was full");
      s.reached("without leader: a disk was full");
    } else {
      s.strike(FaultKind::stop, s.latest_leader(), 6 * timeout);
      demand_leader(s, greens, before, "its leader was told to stop");
      s.reached("without leader: one was stopped");
    }
  }
  end_process(s.client_machine());
}

}  // namespace

ScenarioRows leaders_rows() {
  using enum FaultKind;
  // clang-format off
  return {
    {.name = "election_storm",
     .promise = "Leaders that die as soon as they win lose nothing and never share a term.",
     .paths = {"raft: conflicting suffix truncated"},
     .options = {.profile = only(
                     {{isolate, 700}, {crash, 900}, {kill, 500}, {partition, 500}},
                     {.leader_aim_per_thousand = 1000, .may_be_calm = false, .slot = 200ms}),
                 .leases = false}},
    // Figure 8 of the Raft paper: leaders are struck as soon as they begin to replicate, entries of
    // old terms wait in logs, and each goes by itself.
    {.name = "figure_eight",
     .promise = "An entry of an earlier term is never taken for committed by counting its copies, "
                "however leaders come and go.",
     .paths = {"raft: conflicting suffix truncated"},
     .options = {.nodes = 3, .groups = 1, .safety_span = 10s,
                 .profile = only(
                     {{slow_disk, 800}},
                     {.bad_network_per_thousand = 900, .leader_aim_per_thousand = 0,
                      .strike_leaders_per_thousand = 950, .may_be_calm = false}),
                 .leases = false, .probes = false, .s3_clients = 4, .s3_interval = 5ms,
                 .adjust = single_entries}},
    {.name = "split_votes",
     .promise = "Nodes that restart around a split vote never cut a lease short.",
     .paths = together({"storm: two nodes stood in one term",
                        "storm: the loser of an election restarted",
                        "raft: the last leader leads again at once"},
                       {model::kStepPaths.begin(), model::kStepPaths.end()}),
     .options = {.groups = 1,
                 .profile = only(
                     {{hold_and_release, 500}, {cut_one_way, 500}, {slow_disk, 400},
                      {wiped_disk, 200}},
                     {.drift_ppm_most = 40'000}),
                 .operations = OperatorOptions{.interval = 200ms}, .probe_interval = 800ms,
                 .s3_interval = 150ms},
     .script = split_votes},
    {.name = "without_leader",
     .promise = "After a short partition, and when a leader stops or runs out of space, there is a "
                "leader within half an election timeout, unless votes are split.",
     .paths = {"without leader: a cut was over", "without leader: a disk was full",
               "without leader: one was stopped", "raft: heard that the leader gave up",
               "raft: leader without space handed over"},
     .options = {.groups = 1, .probe_interval = 300ms, .s3_clients = 1, .plan = FaultPlan()},
     .script = without_leader},
  };
  // clang-format on
}

}  // namespace keelson::scenarios::scripts
