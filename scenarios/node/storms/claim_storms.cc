#include "scenarios/node/storms/claim_storms.h"

#include <map>
#include <set>

#include "scenarios/node/model/step.h"
#include "scenarios/node/storms/storm.h"

namespace keelson::scenarios {

namespace {

using std::chrono::milliseconds;

constexpr std::string_view kSplitVote = "storm: two nodes stood in one term";
constexpr std::string_view kLoserRestarted = "storm: the loser of an election restarted";

// Makes nodes stand at the same time, and restarts them around the election. A restarted node then
// has a vote for itself, and must find out whether it may skip the wait for leases.
class SplitVotes {
 public:
  explicit SplitVotes(RunContext& context)
      : context_(context),
        chance_(context.choices.stream("split_votes/script")),
        has_operator_(chance_.chance(300'000)),
        storm_(context, options()) {}

  void run() {
    if (!storm_.set_up()) return;
    for (int round = 0; round < kRounds; ++round) after(round * kRound, [this] { begin_round(); });
    watch_candidates();
    storm_.rage();
    if (context_.report.failed()) return;
    storm_.heal();
    if (has_operator_ && !storm_.settle_membership()) return;
    storm_.demand_progress();
    if (context_.report.failed()) return;
    storm_.stop_orderly();
    storm_.check();
  }

 private:
  static constexpr Duration kTimeout = milliseconds(150);
  static constexpr Duration kRound = 6 * kTimeout;
  static constexpr int kRounds = 5;

  StormOptions options() {
    FaultProfile profile;
    profile.none()
        .set(FaultKind::hold_and_release, 500)
        .set(FaultKind::cut_one_way, 500)
        .set(FaultKind::slow_disk, 400)
        .set(FaultKind::wiped_disk, 200);
    profile.drift_ppm_most = 40'000;
    profile.slot = milliseconds(400);
    return {.nodes = chance_.chance(300'000) ? 3U : 5U,
            .groups = 1,
            .safety_span = kRounds * kRound,
            .profile = profile,
            .operations = OperatorOptions{.interval = milliseconds(100)},
            .operations_per_thousand = has_operator_ ? 1000U : 0U,
            .probe_interval = milliseconds(400),
            .adjust = [](NodeConfig& config) {
              config.election_timeout = kTimeout;
              config.heartbeat_interval = kTimeout / 5;
              config.lease = kTimeout * 9 / 10;
            }};
  }

  // Nodes that were paused for two timeouts all stand when they wake up.
  void begin_round() {
    chance_.begin_item();
    const Duration pause = chance_.chance(800'000) ? 2 * kTimeout : Duration::zero();
    for (std::size_t node = 0; pause > Duration::zero() && node < size(); ++node) {
      if (node == storm_.latest_leader()) {
        strike(FaultKind::isolate, {node}, pause + up_to(kTimeout));
      } else {
        after(kTimeout / 10, [=, this] { strike(FaultKind::pause, {node}, pause); });
      }
    }
    after(pause + kTimeout / 10 + up_to(kTimeout / 5), [this] { restart_some(); });
    after(pause + kTimeout + up_to(2 * kTimeout), [this] { restart_some(); });
  }

  // A restarted node that hears the leader has nothing to decide, so most are cut off from it.
  void restart_some() {
    chance_.begin_item();
    const auto share = pick<std::uint32_t>(chance_, {0, 300'000, 700'000, 1'000'000});
    const auto leader = storm_.latest_leader();
    const bool spares_leader = chance_.chance(600'000);
    for (std::size_t node = 0; node < size(); ++node) {
      if (!chance_.chance(share) || (node == leader && spares_leader)) continue;
      if (leader && node != *leader && spares_leader) {
        strike(FaultKind::cut_one_way, {*leader, node}, kTimeout);
        if (candidates_[leaders_term()].contains(node)) context_.report.reached(kLoserRestarted);
      }
      const FaultKind kind = chance_.chance(500'000) ? FaultKind::crash : FaultKind::kill;
      strike(kind, {node}, milliseconds(1) + up_to(kTimeout / 10));
    }
  }

  void watch_candidates() {
    for (std::size_t position = 0; position < size(); ++position) {
      Node* const node = storm_.cluster().node(position + 1);
      if (node == nullptr) continue;
      const raft::Raft& core = node->raft().core(GroupId(0));
      if (core.role() != raft::Role::candidate) continue;
      std::set<std::size_t>& rivals = candidates_[core.current_term()];
      if (rivals.insert(position).second && rivals.size() == 2) context_.report.reached(kSplitVote);
    }
    if (!storm_.nemesis().is_over()) after(milliseconds(1), [this] { watch_candidates(); });
  }

  std::size_t size() { return storm_.cluster().size(); }
  raft::Term leaders_term() { return storm_.claim().latest().value_or(Reign{}).term; }
  Duration up_to(Duration most) { return most * static_cast<int>(chance_.choose(101)) / 100; }
  void after(Duration span, std::function<void()> action) {
    context_.world.at(context_.world.now() + span, std::move(action));
  }
  void strike(FaultKind kind, std::vector<std::size_t> targets, Duration duration) {
    storm_.nemesis().strike({.kind = kind, .duration = duration, .targets = std::move(targets)});
  }

  RunContext& context_;
  sim::ChoiceStream& chance_;
  const bool has_operator_;
  Storm storm_;
  std::map<raft::Term, std::set<std::size_t>> candidates_;
};

// The model fails a run at the first unconfirmed 200, even on a healthy leader. This storm hides
// the clients' probes from it, so that a failure shows a leader that really was stale.
void stale_leader(RunContext& context) {
  FaultProfile profile;
  profile.none().set(FaultKind::isolate, 900).set(FaultKind::pause, 900);
  profile.leader_aim_per_thousand = 1000;
  profile.may_be_calm = false;
  run_storm(context, {.nodes = 3,
                      .groups = 1,
                      .profile = profile,
                      .probe_interval = milliseconds(60),
                      .model_sees_probes = false});
}

}  // namespace

std::vector<Scenario> claim_storms() {
  std::vector<std::string_view> paths = {kSplitVote, kLoserRestarted,
                                         "raft: the last leader leads again at once",
                                         "raft: all voters restarted, one stands at once"};
  paths.insert(paths.end(), model::kStepPaths.begin(), model::kStepPaths.end());
  return {{.name = "split_votes",
           .promise = "Nodes that restart around a split vote never cut a lease short.",
           .must_reach = paths,
           .run = [](RunContext& context) { SplitVotes(context).run(); }},
          {.name = "stale_leader",
           .promise = "No client gets 200 from a leader that was replaced while it was cut off or "
                      "paused.",
           .must_reach = {"raft: read lost with leadership"},
           .run = stale_leader}};
}

}  // namespace keelson::scenarios
