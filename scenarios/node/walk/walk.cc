// Tested by tests/scenarios/node/walk/walk_test.cc, and by the planted bugs of raft_walk.
#include "scenarios/node/walk/walk.h"

#include <fmt/format.h>

#include <algorithm>
#include <bit>
#include <map>
#include <vector>

#include "scenarios/node/walk/walked_cluster.h"

namespace keelson::scenarios {

namespace {

// The operator of a walk. It changes members, spreads the news of removals, and forces recoveries.
// Each step of a recovery may come early, late or twice, so the core must refuse what is unsafe.
class WalkOperator {
 public:
  // The arguments outlive this object.
  WalkOperator(WalkedCluster& cluster, sim::ChoiceStream& draws)
      : cluster_(cluster), draws_(draws) {}

  // A learner may be promoted before it has caught up, as by `promote --force`.
  void change_members(NodeId leader) {
    const raft::Configuration& present = cluster_.node(leader).core().configuration();
    raft::Configuration next{.index = {}, .members = present.members, .outgoing = {}};
    for (int changes = sim::pick(draws_, {1, 1, 2, 3}); changes > 0; --changes) {
      const NodeId id(1 + draws_.choose(cluster_.nodes().size()));
      const Incarnation disk = cluster_.node(id).observed().incarnation;
      const raft::Member* const known = present.find(id);
      if (known == nullptr || known->incarnation != disk) {
        // As in RaftNode, a new disk first becomes a learner, in a change of its own.
        next.members = present.members;
        next.members[id] = {.incarnation = disk, .is_voter = false};
        break;
      }
      next.members[id] = {.incarnation = disk, .is_voter = !known->is_voter};
      if (draws_.chance(known->is_voter ? 500'000 : 100'000)) next.members.erase(id);
    }
    propose(leader, next);
  }

  void remove(NodeId leader, NodeId member) {
    raft::Configuration next;
    next.members = cluster_.node(leader).core().configuration().members;
    if (next.members.erase(member) > 0) propose(leader, next);
  }

  // Tells the node of the last removal that a leader has reported, which may be out of date.
  void tell_removal(NodeId id) {
    for (const auto& node : cluster_.nodes()) {
      const raft::Configuration& committed = node->core().committed_configuration();
      if (node->leads() && committed.find(id) == nullptr) removals_[id] = committed.index;
    }
    if (!removals_.contains(id)) return;
    cluster_.give(id, "hears of its removal", [&](ExploredNode& node) {
      node.call([&](raft::Raft& core) { core.note_removal(removals_[id], cluster_.now()); });
    });
  }

  // Chooses a new epoch, which this node is to begin.
  void plan_recovery(NodeId founder) {
    const raft::Epoch epoch = raft::epoch_after(raft::first_term_of(newest_epoch()), {}, founder);
    raft::Configuration first{.index = raft::first_index_of(epoch), .members = {}, .outgoing = {}};
    for (const auto& node : cluster_.nodes()) {
      const Observed& each = node->observed();
      first.members[each.node] = {.incarnation = each.incarnation,
                                  .is_voter = each.node == founder};
    }
    recoveries_.push_back(
        {cluster_.node(founder).observed().disk(),
         {raft::first_term_of(epoch), first.index, raft::EntryKind::configuration, encode(first)}});
  }

  std::size_t recoveries() const { return recoveries_.size(); }
  // Asks the node for its part of the nth recovery.
  void recover(NodeId id, std::size_t nth) {
    const Recovery& recovery = recoveries_.at(nth);
    cluster_.give(id, "takes part in a forced recovery", [&](ExploredNode& node) {
      node.call([&](raft::Raft& core) {
        core.enter_epoch(raft::epoch_of(recovery.first.term), cluster_.now());
      });
      // RaftNode::seal() waits for this, so that the old leader's chunks are in the queue before.
      if (!node.core().promises_are_durable()) return;
      node.ask_applier(ExploredApplier::CommitLog{});
      if (node.observed().disk() != recovery.founder) return;
      node.ask_applier(ExploredApplier::BeginEpoch{recovery.first});
    });
  }

  raft::Epoch newest_epoch() const {
    return recoveries_.empty() ? raft::Epoch() : raft::epoch_of(recoveries_.back().first.term);
  }

 private:
  struct Recovery {
    DiskSet founder = 0;
    raft::Entry first;
  };

  void propose(NodeId leader, const raft::Configuration& next) {
    if (next.voters_count() == 0) return;
    cluster_.give(leader, "is asked to change the members to " + describe(next),
                  [&](ExploredNode& node) { node.propose_members(next.members); });
  }

  WalkedCluster& cluster_;
  sim::ChoiceStream& draws_;
  std::map<NodeId, raft::LogIndex> removals_;
  std::vector<Recovery> recoveries_;
};

using Jobs = WalkedCluster::Jobs;
using Loss = WalkedCluster::Loss;
using Mishap = WalkedCluster::Mishap;

constexpr int kTurns = 2000;
constexpr std::size_t kRecoveriesMax = 3;
constexpr Duration kElectionTimeout = std::chrono::milliseconds(10);
constexpr std::string_view kRecovered = "walk: a forced recovery began an epoch";

// A run whose choices are all 0 takes only the first two, and is healthy.
enum class Action {
  work,
  wait,
  time_out,
  stall,
  send_chunks,
  propose,
  probe,
  change_members,
  compact,
  tell_removal,
  restart_loser,
  restart,
  restart_many,
  time_out_all,
  transfer,
  connect,
  lose_state,
  lose_disk,
  fill_disk,
  recover,
};

// The first value of each list is not 0, so that shrinking a weight takes no action away.
std::vector<std::uint32_t> draw_weights(sim::ChoiceStream& knobs) {
  std::vector<std::uint32_t> weights;
  const auto up_to = [&](Action last, std::initializer_list<std::uint32_t> values) {
    while (weights.size() <= static_cast<std::size_t>(last)) {
      weights.push_back(values.begin()[knobs.choose(values.size())]);
    }
  };
  up_to(Action::work, {1000, 300, 3000});
  up_to(Action::send_chunks, {10, 3, 30});
  up_to(Action::restart_loser, {10, 0, 3, 30});
  up_to(Action::connect, {2, 0, 0, 8});
  up_to(Action::fill_disk, {1, 0, 0, 0, 0, 0});
  up_to(Action::recover, {20, 0, 0, 0, 0, 0});
  return weights;
}

std::vector<std::uint32_t> draw_mishaps(sim::ChoiceStream& knobs) {
  return {100, sim::pick(knobs, {3U, 0U, 0U, 15U}), sim::pick(knobs, {30U, 0U, 0U}),
          sim::pick(knobs, {3U, 0U, 15U}), sim::pick(knobs, {50U, 0U})};
}

WalkedCluster draw_cluster(RunContext& context, sim::ChoiceStream& knobs) {
  const auto nodes = sim::pick<std::uint64_t>(knobs, {3, 2, 2, 3, 3, 4, 4, 5, 5});
  const std::uint64_t voters = nodes - knobs.rarely(400'000, nodes);
  const std::uint64_t members = knobs.chance(300'000) ? voters : nodes;
  raft::Configuration founders;
  for (NodeId id(1); id.value <= members; id = id.next()) {
    founders.members[id].is_voter = id.value <= voters;
  }
  raft::Options options;
  options.heartbeat_interval = kElectionTimeout / 5;
  options.election_timeout = kElectionTimeout;
  options.lease = raft::lease_max(kElectionTimeout);
  options.append_bytes_max = sim::pick<std::size_t>(knobs, {1000, 1});
  options.inflight_appends_max = sim::pick<std::size_t>(knobs, {8, 2, 1});
  options.committed_bytes_max = sim::pick<std::size_t>(knobs, {1000, 1});
  options.has_other_machines = knobs.chance(700'000);
  std::set<NodeId> without_leases;
  sim::ChoiceStream& leases = context.choices.stream("walk/leases");
  const std::uint32_t share = sim::pick(leases, {0U, 0U, 500'000U, 900'000U});
  for (NodeId id(1); id.value <= nodes; id = id.next()) {
    if (leases.chance(share)) without_leases.insert(id);
  }
  return {context, nodes, options, founders, without_leases};
}

class Walk {
 public:
  explicit Walk(RunContext& context) : context_(context) {}

  void run() {
    const int turns = kTurns / 50 * static_cast<int>(1 + knobs_.choose(100));
    for (int turn = 0; turn < turns && !context_.report.failed(); ++turn) take_turn();
    if (!context_.report.failed()) demand_progress();
  }

 private:
  void take_turn() {
    draws_.begin_item();
    weights_[0] = cluster_.jobs() == 0 ? 0 : weight_of_work_;
    const NodeId id = act(static_cast<Action>(draws_.choose_weighted(weights_)));
    const Jobs attend = cluster_.jobs() & WalkedCluster::job(WalkedCluster::attend_job, id);
    if (attend != 0 && !draws_.chance(laziness_)) cluster_.work(attend, Mishap::none);
    strike_if_exposed(id);
    if (refusal_odds_ > 0 && refusals_.chance(refusal_odds_)) refuse_some(id);
    if (image_odds_ > 0 && imaging_.chance(image_odds_)) take_or_restore_image(id);
    if (needs_repair(id) && damage_.chance(200'000)) {
      cluster_.ask_for_entry(id, NodeId(1 + damage_.choose(size())));
      if (damage_.chance(500'000)) cluster_.conclude_repair(id);
    }
  }

  // Faults hurt most at a new leader, one with new members, and a follower that takes a snapshot.
  void strike_if_exposed(NodeId id) {
    const ExploredNode& node = cluster_.node(id);
    if (!node.leads() && node.applier().chunks_queued() > 0 && draws_.chance(evictions_)) {
      cluster_.stall(WalkedCluster::job(WalkedCluster::apply_job, id), backlog_);
      return operator_.remove(any_leader(), id);
    }
    const std::pair news(node.core().current_term(), node.core().configuration().index);
    if (!node.leads() || news <= last_news_) return;
    last_news_ = news;
    if (draws_.chance(spite_)) stall_around(id);
  }

  // Returns the node that the action was aimed at.
  NodeId act(Action action) {
    if (action == Action::work) return work();
    const bool is_for_leader = action == Action::transfer ||
                               (action >= Action::send_chunks && action <= Action::change_members);
    const NodeId id = action == Action::wait ? next_to_time_out()
                      : is_for_leader        ? any_leader()
                                             : any_node();
    if (!is_for_leader || cluster_.node(id).leads()) act_at(id, action);
    return id;
  }

  void act_at(NodeId id, Action action) {
    switch (action) {
      case Action::work:
      case Action::wait:
      case Action::time_out:
        return cluster_.time_out(id);
      case Action::stall:
        return stall_around(id);
      case Action::send_chunks:
        return send_chunks(id, !draws_.chance(300'000));
      case Action::propose:
        return propose(id);
      case Action::probe:
        return cluster_.probe(id);
      case Action::change_members:
        return operator_.change_members(id);
      case Action::compact:
        return cluster_.give(id, "saves its state", [this](ExploredNode& node) {
          node.compact(sim::pick<std::uint64_t>(draws_, {0, 0, 2, 1000}));
        });
      case Action::tell_removal:
        return operator_.tell_removal(id);
      case Action::restart_loser:
        return restart_loser(id);
      case Action::restart:
        return restart(id, Loss::memory);
      case Action::restart_many:
        return restart_many();
      case Action::time_out_all:
        return split_vote();
      case Action::transfer:
        return cluster_.give(id, "is asked to hand over",
                             [this](ExploredNode& node) { node.transfer(any_node()); });
      case Action::connect:
        return connect(id);
      case Action::lose_state:
        return restart(id, Loss::state);
      case Action::lose_disk:
        return restart(id, Loss::disk);
      case Action::fill_disk:
        return set_full(id, draws_.chance(400'000));
      case Action::recover:
        return recover(id);
    }
  }

  // --- whom an action strikes ---

  std::uint64_t size() const { return cluster_.nodes().size(); }
  bool is_damaged(NodeId id) { return !cluster_.node(id).core().log().damaged().empty(); }
  bool needs_repair(NodeId id) {
    return is_damaged(id) || cluster_.node(id).core().needs_snapshot();
  }
  bool has_last_disk(NodeId id) {
    return cluster_.node(id).observed().incarnation.value + 1 == OrderChecks::kDisksOfANode;
  }
  NodeId any_node() { return NodeId(1 + draws_.choose(size())); }

  // Returns any node if none takes itself for a leader.
  NodeId any_leader() {
    NodeId id = any_node();
    for (std::uint64_t tried = 0; tried < size() && !cluster_.node(id).leads(); ++tried) {
      id = NodeId(id.value % size() + 1);
    }
    return id;
  }

  NodeId next_to_time_out() const {
    const auto deadline_of = [](const auto& node) { return node->core().next_deadline(); };
    return (*std::ranges::min_element(cluster_.nodes(), {}, deadline_of))->observed().node;
  }

  // --- the actions ---

  NodeId work() {
    Jobs jobs = cluster_.jobs();
    for (auto skipped = draws_.choose(std::popcount(jobs)); skipped > 0; --skipped) {
      jobs &= jobs - 1;
    }
    return cluster_.work(jobs, static_cast<Mishap>(draws_.choose_weighted(mishaps_)));
  }

  // Heals all links, isolates the node, splits the cluster, or cuts what some nodes receive.
  void stall_around(NodeId id) {
    const std::uint64_t kind = sim::pick(draws_, {0U, 1U, 2U, 3U, 0U});
    const std::uint64_t side = kind < 2 ? kind << id.value : draws_.choose(2 << size());
    const std::uint64_t slow = draws_.rarely(slowness_, 1 << (2 * WalkedCluster::kNodesMax));
    Jobs stalled = slow * WalkedCluster::job(WalkedCluster::sync_job, NodeId(1));
    for (NodeId from(1); from.value <= size(); from = from.next()) {
      for (NodeId to(1); to.value <= size(); to = to.next()) {
        const bool leaves = (side >> from.value & 1) != 0;
        const bool enters = (side >> to.value & 1) != 0;
        if (leaves != enters && (kind != 3 || enters)) stalled |= WalkedCluster::link(from, to);
      }
    }
    cluster_.stall(stalled, backlog_);
  }

  void send_chunks(NodeId id, bool are_last) {
    if (!cluster_.node(id).sends_snapshots()) return;
    cluster_.give(id, "sends snapshots", [=](ExploredNode& node) { node.send_chunks(are_last); });
  }

  void propose(NodeId id) {
    cluster_.give(id, "gets a write",
                  [this](ExploredNode& node) { node.propose(std::to_string(cluster_.now().ns)); });
  }

  void restart(NodeId id, Loss loss) {
    if (loss == Loss::disk && has_last_disk(id)) return;
    has_lost_data_ = has_lost_data_ || loss != Loss::memory;
    if (rot_ > 0 && damage_.chance(rot_)) {
      cluster_.damage_command(id, damage_.choose(4));
    }
    cluster_.restart(id, loss);
    if (!draws_.chance(200'000)) connect(id);
  }

  void take_or_restore_image(NodeId id) {
    const auto [image, is_new] = images_.try_emplace(id, cluster_.node(id));
    if (is_new || has_last_disk(id)) return;
    has_lost_data_ = true;
    cluster_.restore(image->second);
    if (imaging_.chance(700'000)) images_.erase(image);
    connect(id);
  }

  // The loser of an election must not take itself for the last leader.
  void restart_loser(NodeId id) {
    const ExploredNode& node = cluster_.node(id);
    if (node.observed().durable.voted_for != id || node.leads() || !node.core().leader()) return;
    restart(id, Loss::memory);
  }

  void restart_many() {
    const NodeId spared = draws_.chance(500'000) ? any_leader() : NodeId();
    for (NodeId id(1); id.value <= size(); id = id.next()) {
      if (id != spared) restart(id, Loss::memory);
    }
  }

  void split_vote() {
    for (NodeId id(1); id.value <= size(); id = id.next()) {
      if (!cluster_.node(id).leads()) cluster_.time_out(id);
    }
  }

  void connect(NodeId id) {
    cluster_.give(id, "connects to its peers", [&](ExploredNode& node) {
      for (NodeId peer(1); peer.value <= size(); peer = peer.next()) {
        if (peer == id) continue;
        node.call([&](raft::Raft& core) { core.peer_connected(peer, cluster_.now()); });
      }
    });
  }

  // A firewall in front of this node refuses some of the others.
  void refuse_some(NodeId refuser) {
    for (NodeId id(1); id.value <= size(); id = id.next()) {
      if (id == refuser || refusals_.chance(300'000)) continue;
      cluster_.refuse(id, refuser);
      if (next_to_time_out() == id) cluster_.time_out(id);
    }
  }

  void set_full(NodeId id, bool is_full) {
    cluster_.give(id, is_full ? "has a full disk" : "has free space", [&](ExploredNode& node) {
      node.call([&](raft::Raft& core) { core.set_reluctant(is_full, cluster_.now()); });
    });
  }

  void recover(NodeId id) {
    if (operator_.recoveries() < kRecoveriesMax && draws_.chance(40'000)) {
      operator_.plan_recovery(id);
    }
    const std::size_t planned = operator_.recoveries();
    if (planned > 0) operator_.recover(id, planned - 1 - draws_.rarely(200'000, planned));
  }

  // --- the end of all faults ---

  // Does what LogRepair does.
  void repair_log(NodeId id) {
    for (NodeId peer(1); peer.value <= size(); peer = peer.next()) cluster_.ask_for_entry(id, peer);
    cluster_.conclude_repair(id);
    if (!is_damaged(id)) return;
    cluster_.give(id, "saves its state", [](ExploredNode& node) { node.compact(0); });
  }

  // True if an entry has no good copy, and a quorum has it damaged, so that it may be committed.
  bool lacks_an_entry() const {
    return std::ranges::any_of(cluster_.nodes(), [this](const auto& node) {
      const raft::Raft& core = node->core();
      if (core.last_applicable() == core.last_log_index()) return false;
      const raft::LogIndex index = core.last_applicable().next();
      DiskSet holders = 0;
      for (const auto& other : cluster_.nodes()) {
        if (other->applier().state().label.index >= index) return false;
        if (!other->log().holds({index, core.log().term_at(index)})) continue;
        if (other->core().log().has_intact(index)) return false;
        holders |= other->observed().disk();
      }
      return node->log().at(length_at(index)).voters.have_quorum_in(holders) ||
             node->log().last().voters.have_quorum_in(holders) || index <= core.commit_index();
    });
  }

  // A group may need a forced recovery only if it has lost states, disks or an entry.
  void demand_progress() {
    context_.world.trace().remark("all faults end");
    cluster_.stall(0, 0);
    for (NodeId id(1); id.value <= size(); id = id.next()) set_full(id, false);
    bool is_alive = makes_progress();
    if (!is_alive && (has_lost_data_ || lacks_an_entry())) {
      operator_.plan_recovery(NodeId(1));
      is_alive = makes_progress();
    }
    if (is_alive && operator_.recoveries() > 0) context_.report.reached(kRecovered);
    if (is_alive) return;
    const bool has_leader = std::ranges::any_of(cluster_.nodes(), &ExploredNode::leads);
    const char* const what = has_leader ? "a member stays behind" : "no leader is elected";
    std::string message = concat({what, " after all faults have ended"});
    for (const auto& node : cluster_.nodes()) message += "; " + summary_of(*node);
    context_.fail("liveness", what, message);
  }

  bool makes_progress() {
    constexpr int kDeadlines = 100;
    constexpr int kJobsBetween = 1000;
    const raft::Epoch epoch = operator_.newest_epoch();
    const raft::LogIndex goal = std::max(cluster_.committed_in(epoch), raft::first_index_of(epoch));
    for (int round = 0; round < kDeadlines && !context_.report.failed(); ++round) {
      for (NodeId id(1); id.value <= size(); id = id.next()) {
        const ExploredNode& node = cluster_.node(id);
        if (node.observed().epoch() < epoch) operator_.recover(id, operator_.recoveries() - 1);
        if (needs_repair(id)) repair_log(id);
        if (!node.leads()) continue;
        if (all_members_are_past(node.core().configuration(), goal)) return true;
        if (node.core().last_log_index() <= goal) propose(id);
        send_chunks(id, true);
      }
      for (int done = 0; done < kJobsBetween && cluster_.jobs() != 0; ++done) {
        cluster_.work(cluster_.jobs(), Mishap::none);
      }
      if (!cluster_.node(next_to_time_out()).has_timer()) cluster_.pass(kElectionTimeout);
      cluster_.time_out(next_to_time_out());
    }
    return false;
  }

  bool all_members_are_past(const raft::Configuration& configuration, raft::LogIndex index) {
    const auto is_past = [&](const auto& member) {
      const ExploredNode& node = cluster_.node(member.first);
      return node.observed().incarnation != member.second.incarnation ||
             node.applier().state().label.index > index;
    };
    return !configuration.is_joint() && std::ranges::all_of(configuration.members, is_past);
  }

  static std::string summary_of(const ExploredNode& node) {
    const raft::Raft& core = node.core();
    return fmt::format("{} is {} of {}, with a log up to {}/{}{}", to_string(node.observed().node),
                       core.is_removed() ? "no member" : name_of(core.role()),
                       describe(core.configuration()), core.last_log_index().value,
                       core.last_log_term().value, core.needs_snapshot() ? " and no state" : "");
  }

  RunContext& context_;
  sim::ChoiceStream& knobs_ = context_.choices.stream("walk/knobs");
  sim::ChoiceStream& draws_ = context_.choices.stream("walk/turns");
  WalkedCluster cluster_ = draw_cluster(context_, knobs_);
  WalkOperator operator_{cluster_, draws_};
  std::vector<std::uint32_t> weights_ = draw_weights(knobs_);  // By Action.
  const std::uint32_t weight_of_work_ = weights_[0];
  const std::vector<std::uint32_t> mishaps_ = draw_mishaps(knobs_);  // By Mishap.
  const std::size_t backlog_ = sim::pick(knobs_, {0U, 2U, 6U});
  // These four are probabilities in a million.
  const std::uint32_t laziness_ = sim::pick(knobs_, {100'000U, 0U, 500'000U});
  const std::uint32_t spite_ = sim::pick(knobs_, {300'000U, 0U, 900'000U});
  const std::uint32_t slowness_ = sim::pick(knobs_, {200'000U, 0U, 600'000U});
  const std::uint32_t evictions_ = sim::pick(knobs_, {300'000U, 0U, 0U, 0U});
  sim::ChoiceStream& damage_ = context_.choices.stream("walk/damage");
  const std::uint32_t rot_ = sim::pick(damage_, {0U, 0U, 0U, 400'000U});  // It strikes at restarts.
  sim::ChoiceStream& refusals_ = context_.choices.stream("walk/refusals");
  const std::uint32_t refusal_odds_ = sim::pick(refusals_, {0U, 0U, 5'000U, 30'000U});
  sim::ChoiceStream& imaging_ = context_.choices.stream("walk/images");
  const std::uint32_t image_odds_ = sim::pick(imaging_, {0U, 0U, 0U, 0U, 0U, 2'000U});
  std::map<NodeId, ExploredNode> images_;
  std::pair<raft::Term, raft::LogIndex> last_news_;
  bool has_lost_data_ = false;
};

}  // namespace

Scenario raft_walk() {
  return {
      .name = "raft_walk",
      .promise =
          "Bare Raft cores keep every invariant after every step of a random walk, and "
          "make progress when its faults end.",
      .must_reach = {kRecovered, "raft: conflicting suffix truncated",
                     "raft: configuration rolled back", "raft: joint configuration left",
                     "raft: snapshot installed", "raft: log of a group forgotten after a removal",
                     "raft: damaged entry repaired", "raft: asked the leader for a damaged entry",
                     "raft: damaged entry dropped", WalkedCluster::kFetchedSnapshot,
                     "raft: the last leader leads again at once",
                     "raft: the leader's port refused a connection",
                     "raft: all voters restarted, one stands at once",
                     "raft: stands for election at the leader's request"},
      .run = [](RunContext& context) { Walk(context).run(); }};
}

}  // namespace keelson::scenarios
