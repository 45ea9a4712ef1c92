#include "scenarios/node/storms/claim_storms.h"

#include <fmt/format.h>

#include <map>
#include <set>

#include "scenarios/node/model/step.h"
#include "scenarios/node/storms/parts/draft.h"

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
    // The followers of a leader without leases need not wait for it when it is killed.
    const NodeId without_lease(context_.choices.stream("split_votes/leases").rarely(300'000, 3));
    storm_.cluster().set_flags([without_lease](NodeConfig& config) {
      if (config.node_id == without_lease) config.lease = Duration::zero();
    });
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
  static constexpr Duration kTimeout = milliseconds(300);
  static constexpr Duration kRound = 5 * kTimeout;
  static constexpr int kRounds = 4;

  StormOptions options() {
    FaultProfile profile;
    profile.none()
        .set(FaultKind::hold_and_release, 500)
        .set(FaultKind::cut_one_way, 500)
        .set(FaultKind::slow_disk, 400)
        .set(FaultKind::wiped_disk, 200);
    profile.drift_ppm_most = 40'000;
    profile.slot = kRound / 2;
    return {.nodes = chance_.chance(300'000) ? 3U : 5U,
            .groups = 1,
            .safety_span = kRounds * kRound,
            .profile = profile,
            .operations = OperatorOptions{.interval = milliseconds(200)},
            .operations_per_thousand = has_operator_ ? 1000U : 0U,
            .probe_interval = milliseconds(800),
            .s3_interval = milliseconds(150),
            .adjust = [](NodeConfig& config) {
              config.election_timeout = kTimeout;
              config.heartbeat_interval = kTimeout / 3;
              config.lease = kTimeout * 9 / 10;
            }};
  }

  // The leader goes. On slow links, the second node to time out has not heard of the first yet.
  void begin_round() {
    chance_.begin_item();
    const FaultKind loss = chance_.chance(600'000) ? FaultKind::kill : FaultKind::isolate;
    strike(loss, {storm_.latest_leader().value_or(0)}, kTimeout + up_to(kTimeout));
    after(kTimeout * 3 / 4, [this] {
      for (std::size_t from = 0; from < size(); ++from) {
        for (std::size_t to = 0; to < size(); ++to) {
          if (from != to) strike(FaultKind::clog, {from, to}, kTimeout * 3 / 2, kTimeout / 4);
        }
      }
    });
    for (const int timeouts : {3, 4}) {
      after(timeouts * kTimeout + up_to(kTimeout), [this] { restart_some(); });
    }
  }

  // The term ends without a winner if all nodes go down before the votes have arrived.
  void on_split_vote() {
    context_.report.reached(kSplitVote);
    chance_.begin_item();
    if (!chance_.chance(350'000)) return;
    after(up_to(kTimeout / 2), [this] {
      for (std::size_t node = 0; node < size(); ++node) restart(node, kTimeout / 2);
    });
  }

  void restart_some() {
    chance_.begin_item();
    const auto share = pick<std::uint32_t>(chance_, {0, 0, 400'000, 1'000'000});
    const bool spares_leader = chance_.chance(600'000);
    for (std::size_t node = 0; node < size(); ++node) {
      chance_.begin_item();
      const bool leads = node == storm_.latest_leader();
      const bool has_lost = !leads && candidates_[leaders_term()].contains(node);
      if (has_lost) context_.report.reached(kLoserRestarted);
      if (has_lost || (chance_.chance(share) && !(leads && spares_leader))) restart(node, {});
    }
  }

  // A node takes no shortcut until all peers have answered it, and those notice a kill sooner.
  void restart(std::size_t node, Duration down_for) {
    chance_.begin_item();
    const FaultKind kind = chance_.chance(250'000) ? FaultKind::crash : FaultKind::kill;
    strike(kind, {node}, down_for + milliseconds(1) + up_to(kTimeout / 30));
  }

  void watch_candidates() {
    for (std::size_t position = 0; position < size(); ++position) {
      Node* const node = storm_.cluster().node(position + 1);
      if (node == nullptr) continue;
      const raft::Raft& core = node->raft().core(GroupId(0));
      if (core.role() != raft::Role::candidate) continue;
      std::set<std::size_t>& rivals = candidates_[core.current_term()];
      if (rivals.insert(position).second && rivals.size() == 2) on_split_vote();
    }
    if (!storm_.nemesis().is_over()) after(kTimeout / 30, [this] { watch_candidates(); });
  }

  std::size_t size() { return storm_.cluster().size(); }
  raft::Term leaders_term() { return storm_.claim().latest().value_or(Reign{}).term; }
  Duration up_to(Duration most) { return most * static_cast<int>(chance_.choose(101)) / 100; }
  void after(Duration span, std::function<void()> action) {
    context_.world.at(context_.world.now() + span, std::move(action));
  }
  void strike(FaultKind kind, std::vector<std::size_t> targets, Duration duration,
              Duration amount = {}) {
    storm_.nemesis().strike(
        {.kind = kind, .duration = duration, .targets = std::move(targets), .amount = amount});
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
  Storm storm(context, {.nodes = 3,
                        .groups = 1,
                        .profile = profile,
                        .probe_interval = milliseconds(60),
                        .model_sees_probes = false});
  storm.claim().demand_own_entry({});  // A leader that is too new is not stale.
  storm.run();
}

constexpr const char* kWasReplaced = "stale leader: it was replaced unawares";
constexpr const char* kRepliesCameLate = "stale leader: replies were held across an election";

// No other fault gets in the way, and leases stay on while clocks stop.
void replace_leaders(RunContext& context, bool has_model, std::vector<Odds> parts) {
  StormOptions options = small_storm();
  options.safety_span = {};
  options.broken_clocks = true;
  options.s3_clients = 1;
  options.plan = FaultPlan();
  options.has_model = has_model;
  parts.insert(parts.end(), {{"member_changes", 250},
                             {"transfers", 300},
                             {"two_cores", 200},
                             {"five_voters", 200},
                             {"shared_port", 300}});
  run_preset(context, options, parts);
}

void replaced_leader(RunContext& context) {
  replace_leaders(context, true, {{"replaced_leader"}, {"late_replies", 500}});
}

// The model would fail a run long before a client is misled, so this storm does without it.
void late_replies(RunContext& context) {
  replace_leaders(context, false, {{"late_replies"}});
}

void false_refusals(RunContext& context) {
  run_preset(
      context, small_storm(),
      {{"false_refusals"}, {"member_changes", 200}, {"transfers", 200}, {"five_voters", 300}});
}

}  // namespace

std::vector<Scenario> claim_storms() {
  std::vector<std::string_view> paths = {kSplitVote, kLoserRestarted,
                                         "raft: the last leader leads again at once"};
  paths.insert(paths.end(), model::kStepPaths.begin(), model::kStepPaths.end());
  return {{.name = "split_votes",
           .promise = "Nodes that restart around a split vote never cut a lease short.",
           .must_reach = paths,
           .run = [](RunContext& context) { SplitVotes(context).run(); }},
          {.name = "stale_leader",
           .promise = "No client gets 200 from a leader that was replaced while it was cut off or "
                      "paused.",
           .must_reach = {"raft: read lost with leadership"},
           .run = stale_leader},
          {.name = "replaced_leader",
           .promise = "A leader that was replaced while it was paused, or while its clock stood "
                      "still, answers no leader probe with 200.",
           .must_reach = {kWasReplaced},
           .run = replaced_leader},
          {.name = "late_replies",
           .promise = "No client gets 200 because replies from before an election reach the old "
                      "leader after it.",
           .must_reach = {kRepliesCameLate},
           .run = late_replies},
          {.name = "false_refusals",
           .promise = "A connection that is refused while the leader runs cuts no lease short, and "
                      "lets no single follower depose the leader.",
           .must_reach = {"model: suspect", "false refusals: one follower was refused",
                          "false refusals: a running leader was replaced"},
           .run = false_refusals}};
}

}  // namespace keelson::scenarios
