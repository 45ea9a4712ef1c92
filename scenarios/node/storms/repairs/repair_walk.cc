// Tested by the planted bugs R08 and following.
#include "scenarios/node/storms/repairs/repair_walk.h"

#include <fmt/format.h>

#include <algorithm>
#include <numeric>

#include "core/recovery/plan.h"
#include "core/recovery/recovery.h"
#include "core/repair/value_repair.h"
#include "core/state/state_damage.h"
#include "scenarios/node/cluster/drawn_knobs.h"
#include "scenarios/node/routines/vault.h"
#include "scenarios/node/storms/harm/repair_operator.h"
#include "scenarios/node/storms/repairs/walked_rows.h"

namespace keelson::scenarios {

namespace {

using namespace std::chrono_literals;

// Damage spares the entries that the outline of the log does not have yet.
constexpr Duration kOutlineDelay = 120ms;

NodeConfig draw_small_cluster(sim::ChoiceStream& draws, bool scrubs, bool has_small_segments) {
  const auto nodes = sim::pick<std::size_t>(draws, {3, 3, 3, 3, 3, 3, 1, 1, 2, 2, 4, 5});
  NodeConfig config = scenario_config(nodes, draws.chance(300'000) ? 2 : 1);
  config.heartbeat_interval = 100ms;
  config.body_bytes_least = Vault::kLargeBytes;
  config.scrub_interval = scrubs ? 300ms : 0ms;
  if (draws.chance(300'000)) config.snapshot_chunk_bytes = 2000;
  if (has_small_segments) config.wal_segment_bytes = 8 << 10;
  config.bootstrap_wait = 100ms;  // A wiped node first hears of the running cluster.
  return config;
}

// Nodes are named by their numbers, from 1.
class RepairWalk {
 public:
  RepairWalk(RunContext& context, const std::optional<DrawnKnobs>& knobs)
      : context_(context), knobs_(knobs) {
    for (std::size_t node = 1; node <= size_; ++node) {
      cluster_.machine(node).set_on_ended([this, node](sim::EndReason, const std::string&) {
        context_.world.at(context_.world.now() + 20ms, [this, node] { start_unless_held(node); });
      });
    }
  }
  ~RepairWalk() { stop_machines(context_.world); }
  RepairWalk(const RepairWalk&) = delete;
  RepairWalk& operator=(const RepairWalk&) = delete;

  void run() {
    cluster_.start();
    if (!context_.demand("start", "the cluster did not start", 20s, [&] { return !trouble(); }))
      return;
    on(leader(), 1s, [this](Node& node, Deadline deadline) { rows_.fill(node, deadline); });
    if (has_small_segments_ && size_ > 2 && !rows_.large_values().empty()) read_without_last_copy();
    for (auto rounds = 1 + draws_.choose(2); rounds > 0 && goes_on(); --rounds) {
      write_history();
      const bool leaves_leader_behind = size_ > 2 && forks_.chance(200'000);
      if (size_ > 2 && (extras_.chance(150'000) || leaves_leader_behind))
        fork_logs(leaves_leader_behind);
      checks_.set_consent(false);
      damage_disks();
      left_behind_.reset();
      repair_without_some();
      if (draws_.chance(150'000)) strike_amid_repair();
      repair_with_all();
      if (scrubs_) check_repair_lasts();
      if (extras_.chance(300'000)) await_repair_of_services();
      accept_losses();
    }
    // In another group, the repair of the services removes the rows.
    if (groups_ > 1 && group_ == GroupId(0) && extras_.chance(900'000)) move_rows();
    if (checks_.has_lost_track()) context_.report.count("repairs left unchecked");
  }

 private:
  // --- the machines ---

  bool goes_on() const {
    return !context_.report.failed() && !checks_.has_lost_track() && !is_over_;
  }
  std::optional<ClusterTrouble> trouble() { return find_trouble(cluster_, groups_); }
  std::size_t leader() const { return cluster_.leader_of(group_).value_or(1); }
  std::size_t draw_node() { return 1 + draws_.choose(size_); }
  sim::SimDisk& disk_of(std::size_t node) { return cluster_.machine(node).disk(); }

  // Runs the world until the work or its node has ended.
  void on(std::size_t node, Duration patience, const std::function<void(Node&, Deadline)>& work) {
    bool is_done = false;
    const auto run = [&](Env& env, Node& its) {
      work(its, Deadline::in(env.clock, patience));
      is_done = true;
    };
    if (!goes_on() || !cluster_.spawn_client(node, run)) return;
    if (!context_.demand("repair", "a call did not return", patience + 30s,
                         [&] { return is_done || cluster_.node(node) == nullptr; })) {
      stop_machines(context_.world);  // The fiber refers to this function's variables.
    }
  }

  void start_unless_held(std::size_t node) {
    if (!held_.contains(node) && !cluster_.machine(node).is_running())
      cluster_.machine(node).restart();
  }

  void release(std::size_t node) {
    held_.erase(node);
    start_unless_held(node);
  }

  void hold_down(std::size_t node) {
    checks_.learn_logs();
    if (Node* const running = cluster_.node(node)) {
      const raft::Log& log = running->raft().core(group_).log();
      const raft::LogIndex last = std::max(log.stable_index(), log.start().index);
      checks_.holder(node).stored = {last, log.term_at(last)};
    }
    held_.insert(node);
    cluster_.machine(node).crash();
  }

  // --- before the damage ---

  // The -wal file has a second copy of each saved page, until the next save begins it anew.
  void save(const std::vector<std::size_t>& nodes, std::uint32_t cuts_per_million) {
    for (const std::size_t node : nodes)
      on(node, 1s, [](Node& its, Deadline) { (void)its.state().make_durable(); });
    if (draws_.chance(100'000)) return;
    write_nothing();
    for (const std::size_t node : nodes) {
      on(node, 1s, [cuts_log = draws_.chance(cuts_per_million)](Node& its, Deadline) {
        cuts_log ? (void)its.raft().compact_now() : (void)its.state().make_durable();
      });
    }
  }

  // The followers hear of the last commit with it.
  void write_nothing() {
    on(leader(), 3ms, [this](Node& node, Deadline deadline) {
      (void)node.coordinator().client().command(group_, kv::CollectGarbage(), {}, deadline);
    });
  }

  void write_rows(std::size_t node) {
    on(node, 3ms, [this](Node& its, Deadline deadline) { rows_.write(its, deadline); });
  }

  void write_history() {
    std::vector<std::size_t> all(size_);
    std::iota(all.begin(), all.end(), 1);
    on(leader(), 1s, [this](Node& node, Deadline deadline) {
      is_over_ = !node.coordinator().execute({.mutations = {{checks_.mark(), Bytes()}}}, deadline);
    });
    save(all, 950'000);
    for (auto left = 4 + draws_.choose(20); left > 0 && goes_on(); --left) {
      write_rows(leader());
      const std::size_t node = draw_node();
      if (draws_.chance(150'000)) save({node}, 300'000);
      if (draws_.chance(20'000) && node != leader()) change_role(node);
      if (!draws_.chance(left < 5 ? 250'000 : 50'000)) continue;
      if (node != leader()) {
        (void)context_.run_for(kOutlineDelay);
        hold_down(node);
      } else if (size_ > 2 && !held_.empty()) {
        replace_leader(node);
      }
    }
    (void)context_.run_for(kOutlineDelay);
  }

  void change_role(std::size_t member) {
    on(leader(), 3ms, [this, id = NodeId(member)](Node& node, Deadline deadline) {
      const raft::Configuration present = node.raft().core(group_).configuration();
      const MemberRole role = present.is_voter(id) ? MemberRole::learner : MemberRole::voter;
      if (const auto step = step_to_role(present, id, role, config_.peers.at(id)))
        (void)node.raft().change_configuration(group_, *step, present.index, deadline);
    });
  }

  // The old leader may keep entries that the new one replaces.
  void replace_leader(std::size_t old) {
    const std::set<std::size_t> others = held_;
    hold_down(old);
    for (const std::size_t node : others) release(node);
    (void)context_.run_until([this] { return cluster_.leader_of(group_).has_value(); },
                             context_.world.now() + 2s);
    (void)context_.run_for(10ms);
  }

  // The longest log is then not the latest. If the old leader is left behind, neither its state nor
  // its log ends at an entry that the others have: they cut their logs before the fork, and save
  // their states after it.
  void fork_logs(bool leaves_leader_behind) {
    const std::size_t old = leader();
    std::vector<std::size_t> others;
    for (std::size_t node = 1; node <= size_; ++node) {
      if (node != old) others.push_back(node);
    }
    if (leaves_leader_behind) {
      left_behind_ = old;
      write_rows(old);
      save(others, 1'000'000);
    }
    for (const std::size_t node : others) hold_down(node);
    for (auto left = 3 + extras_.choose(4); left > 0; --left) write_rows(old);
    replace_leader(old);
    write_rows(leader());
    if (leaves_leader_behind) save(others, 0);
    (void)context_.run_for(kOutlineDelay);
  }

  // --- the damage ---

  void damage_disks() {
    const bool spares_pages = draws_.chance(250'000);
    const bool damages_logs = spares_pages || draws_.chance(400'000);
    victims_ = {};
    std::set<std::size_t> torn;
    for (std::size_t node = 1; node <= size_; ++node) {
      if (damages_files_ && draws_.chance(500'000) && begin_checkpoint(context_, cluster_, node))
        torn.insert(node);
      hold_down(node);
      disk_of(node).set_conditions({});
    }
    for (std::size_t node = 1; node <= size_ && goes_on(); ++node) {
      if (draws_.chance(50'000)) continue;
      if (torn.contains(node)) damage(node, Structure::other, "state/state.db-wal");
      if (damages_files_ && draws_.chance(400'000)) damage(node, Structure::other);
      if (!spares_pages && !torn.contains(node)) damage(node, Structure::page);
      if (damages_logs) damage(node, Structure::log);
      if (!rows_.large_values().empty()) damage(node, Structure::value);
    }
  }

  // Half of the injuries strike what another has struck, in whichever structure. A leader that was
  // left behind keeps its rows, and the others lose the same ones, so that it has their last copy.
  void damage(std::size_t node, Structure structure, std::string_view file = {}) {
    const std::vector<Spot> spots = find_spots(disk_of(node), structure, rows_.large_values());
    DamageCost& own = checks_.holder(node).damage;
    for (auto left = 1 + draws_.rarely(400'000, 3); left > 0; --left) {
      const bool meets = draws_.chance(500'000) || left_behind_.has_value();
      std::vector<std::uint32_t> weights;
      for (const Spot& spot : spots) {
        const bool is_spared = node == left_behind_ && !spot.cost.rows.empty();
        weights.push_back(spot.path.starts_with(file) && !is_spared ? weight_of(spot.cost, meets)
                                                                    : 0);
      }
      if (std::ranges::count(weights, 0U) == std::ssize(weights)) return;
      const Injury injury = draw_injury(draws_, spots, spots[draws_.choose_weighted(weights)]);
      // Damage to both a log and its outline counts as a lost disk.
      if (DamageCost{own.parts | injury.cost.parts}.has(DamageCost::kPromises)) continue;
      if (!injury.inflict(disk_of(node))) continue;
      own.add(injury.cost);
      victims_.add(injury.cost);
    }
  }

  std::uint32_t weight_of(const DamageCost& cost, bool meets) const {
    const auto shares = [](const auto& some, const auto& others) {
      return std::ranges::any_of(some, [&](const auto& one) { return others.contains(one); });
    };
    if (meets && shares(cost.entries, victims_.entries)) return 1000;
    if (meets && (shares(cost.rows, victims_.rows) || shares(cost.rows, victims_.logged_rows)))
      return 100;
    return cost.rows.empty() && cost.entries.empty() ? 1 : 4;
  }

  // --- the repair ---

  // The node reads all of its state, as the scrub would. Returns false if it meets damage.
  bool scrub(std::size_t node) {
    bool is_whole = false;
    on(node, 1s, [&](Node& its, Deadline) {
      for (const GroupId group : its.raft().groups()) {
        if (its.state().applied_index(group) == raft::LogIndex()) continue;
        const auto rows = its.state().scan_sizes(group, {}, {}, SIZE_MAX);
        if (!rows) return its.state().damage().note(group, rows.error());
      }
      is_whole = true;
    });
    return is_whole;
  }

  // Returns false if a node has met damage.
  bool pass_time() {
    (void)context_.run_for(50ms);
    bool are_whole = true;
    for (std::size_t node = 1; node <= size_ && !scrubs_; ++node)
      are_whole = scrub(node) && are_whole;
    (void)context_.run_for(200ms);
    return are_whole;
  }

  bool read_rows() {
    bool are_answered = false;
    const std::size_t reader = draw_node();
    on(cluster_.node(reader) != nullptr ? reader : leader(), 500ms,
       [&](Node& node, Deadline deadline) { are_answered = rows_.read(node, deadline); });
    return are_answered;
  }

  // Some machines are still down, or cannot read their values. The operator may give the former up.
  void repair_without_some() {
    const bool are_some_absent = draws_.chance(350'000);
    const std::size_t survivor = draw_node();
    for (std::size_t node = 1; node <= size_; ++node) {
      if (!are_some_absent || node == survivor || draws_.chance(400'000)) release(node);
      checks_.holder(node).is_absent = held_.contains(node);
    }
    const bool fails_reads = !rows_.large_values().empty() && draws_.chance(250'000);
    if (fails_reads) disk_of(survivor).fail_next(sim::DiskOperation::read, 1000, "wal/kept-");
    if (held_.empty() && !fails_reads) return;
    const bool gives_up = draws_.chance(600'000);
    for (auto turns = 3 + draws_.choose(4); turns > 0 && goes_on(); --turns) {
      (void)pass_time();
      if (turns <= 3) follow_advice(survivor, gives_up);
    }
    if (cluster_.leader_of(group_)) (void)read_rows();
    disk_of(survivor).heal();
    if (held_.size() == 1 && size_ > 2 && draws_.chance(400'000)) {
      checks_.holder(*held_.begin()).is_given_up = true;
      disk_of(*held_.begin()).wipe();
    }
    for (const std::size_t node : std::set(held_)) release(node);
  }

  // Only a machine that is down has a good copy of a large value. The others have whole states and
  // logs, so they serve, and must not call that value lost.
  void read_without_last_copy() {
    std::vector<std::size_t> all(size_);
    std::iota(all.begin(), all.end(), 1);
    // One cut begins a new segment, and a later one turns the old segment into a file of values.
    for (int turn = 0; turn < 2; ++turn) save(all, 1'000'000);
    (void)context_.run_for(kOutlineDelay);
    const KeysOfValues& values = rows_.large_values();
    const auto number = static_cast<std::ptrdiff_t>(absences_.choose(values.size()));
    const KeysOfValues aim{*std::next(values.begin(), number)};
    const std::size_t keeper = 1 + absences_.choose(size_);
    for (const std::size_t node : all) hold_down(node);
    std::erase(all, keeper);
    for (const std::size_t node : all) {
      const std::vector<Spot> spots = find_spots(disk_of(node), Structure::value, aim);
      for (const Spot& spot : spots) {
        const Injury injury = draw_injury(absences_, spots, spot);
        if (!injury.inflict(disk_of(node))) continue;
        checks_.holder(node).damage.add(injury.cost);
        context_.report.reached("repair walk: a value was damaged while a copy was away");
      }
      release(node);
    }
    (void)context_.run_until([this] { return cluster_.leader_of(group_).has_value(); },
                             context_.world.now() + 2s);
    (void)context_.run_for(50ms);
    on(leader(), 5s, [this](Node& node, Deadline deadline) { (void)rows_.read(node, deadline); });
    release(keeper);
    repair_with_all();
  }

  // The nodes may have half of a snapshot, or states that are set aside.
  void strike_amid_repair() {
    (void)context_.run_for(3ms * draws_.choose(200));
    damage_disks();
    for (const std::size_t node : std::set(held_)) release(node);
  }

  // The nodes get some time for themselves first.
  void repair_with_all() {
    const auto unattended = sim::pick<int>(draws_, {0, 0, 8});
    for (int turn = 0, calm = 0; goes_on(); ++turn) {
      calm = pass_time() && !trouble() ? calm + 1 : 0;
      if (calm > (scrubs_ ? 5 : 0) && read_rows() && !trouble()) break;
      empty_superseded_nodes();
      if (turn >= unattended) follow_advice(draw_node(), /*gives_up=*/false);
      if (turn < 120) continue;
      const auto left = trouble().value_or(ClusterTrouble{"no answer", "a read fails"});
      context_.fail("repair", left.kind, left.message);
    }
    for (std::size_t node = 1; node <= size_; ++node) {
      if (!trouble()) on(node, 1s, [&](Node&, Deadline) { checks_.check_replica(node); });
    }
    if (goes_on()) context_.report.count("repairs checked");
  }

  // A machine that was given up may return with more writes. The operator stays with the recovered
  // side. If that has not begun its epoch, the next recovery takes the machine in.
  void empty_superseded_nodes() {
    for (std::size_t node = 1; node <= size_; ++node) {
      const Node* const running = cluster_.node(node);
      const auto is_overruled = [&](GroupId group) { return has_later_epoch_than(node, group); };
      if (running == nullptr || std::ranges::none_of(running->kept_groups(), is_overruled))
        continue;
      if (!checks_.holder(node).is_given_up)
        context_.fail("repair", "superseded", fmt::format("n{} was never given up", node));
      hold_down(node);
      disk_of(node).wipe();
      release(node);
    }
  }

  bool has_later_epoch_than(std::size_t node, GroupId group) {
    const auto epoch_at = [&](std::size_t one) {
      Node* const running = cluster_.node(one);
      return running != nullptr ? raft::epoch_of(running->raft().core(group).last_log_term())
                                : raft::Epoch();
    };
    for (std::size_t other = 1; other <= size_; ++other) {
      if (epoch_at(other) > epoch_at(node)) return true;
    }
    return false;
  }

  void follow_advice(std::size_t asked, bool gives_up) {
    if (order_once_measured(asked, gives_up)) return;
    (void)context_.run_for(10ms);
    (void)order_once_measured(asked, gives_up);
  }

  // Returns false if the nodes are still measuring their damage.
  bool order_once_measured(std::size_t asked, bool gives_up) {
    bool is_measured = true;
    on(asked, 5s, [&](Node& node, Deadline deadline) {
      const auto read = announced_.read_plan(node.recovery(), deadline);
      is_measured = read.has_value();
      if (!read || read->groups.empty()) return;
      const recovery::Plan& advice = *read;
      std::set<NodeId> lost;
      for (const std::size_t absent : gives_up ? held_ : std::set<std::size_t>()) {
        lost.emplace(absent);
        checks_.holder(absent).is_given_up = true;
      }
      if (advice.loss() != recovery::Loss::nothing) checks_.set_consent(true);
      if (draws_.chance(150'000)) crash_soon();
      const auto recovered = announced_.order(node.recovery(), advice, lost, deadline);
      if (!recovered) context_.world.trace().remark("recover: " + recovered.error().message);
      // A group that begins empty has one member, and leaves nothing to check.
      if (recovered && advice.loss() == recovery::Loss::whole_group) is_over_ = true;
    });
    return is_measured;
  }

  void crash_soon() {
    const std::size_t node = draw_node();
    context_.world.at(context_.world.now() + 100us * draws_.choose(200), [this, node] {
      checks_.learn_logs();
      cluster_.machine(node).crash();
    });
  }

  // --- after the repair ---

  bool reports_read_error() {
    for (std::size_t node = 1; node <= size_; ++node) {
      Node* const running = cluster_.node(node);
      if (running != nullptr && !running->value_repair().problem().empty()) return true;
    }
    return false;
  }

  // A node reports a read error until it tries the value again. It first pauses for ten times as
  // long as its last round took, and that round may have waited for a leader.
  void await_retry_of_values() {
    if (!goes_on() || !reports_read_error()) return;
    context_.report.reached("repair walk: the report of a read error outlasted the error");
    if (context_.demand("repair", "a node still reports a read error that has passed", 2min,
                        [&] { return !goes_on() || !reports_read_error(); }))
      repair_with_all();
  }

  // The scrub must have found all damage, and its repair must outlast a loss of power.
  void check_repair_lasts() {
    await_retry_of_values();
    std::set<std::size_t> waiting;  // These have reported a value without a copy, and try it later.
    for (std::size_t node = 1; node <= size_; ++node) {
      Node* const running = cluster_.node(node);
      if (running != nullptr && !running->value_repair().unrepaired().empty()) waiting.insert(node);
      disk_of(node).set_conditions({.at_power_loss = {.lose_all_per_million = 900'000}});
      hold_down(node);
      disk_of(node).set_conditions({});
    }
    for (const std::size_t node : std::set(held_)) release(node);
    (void)context_.demand("repair", "a repaired cluster did not start", 10s,
                          [&] { return !goes_on() || !trouble(); });
    // A node starts from its last save, and may have damaged values that it has replaced since.
    for (int round = 0; round < 3; ++round) write_nothing();
    for (std::size_t node = 1; node <= size_; ++node) {
      on(node, 1s, [&](Node& its, Deadline) {
        const bool has_gaps = !its.recovery().losses().problem().empty();
        if (its.disk_problems().size() > (has_gaps ? 1 : 0) ||
            !its.state().scan_with_lost(group_, {}, {}, SIZE_MAX, kv::kMayBeEmpty) ||
            (its.state().damage().values_repaired() > 0 && !waiting.contains(node)))
          context_.fail("repair", "damage is left", fmt::format("n{} is still damaged", node));
        context_.report.reached("repair walk: a repair outlasted a loss of power");
      });
    }
  }

  void await_repair_of_services() {
    (void)context_.demand("repair", "no repair of the services followed a recovery", 20s,
                          [&] { return !goes_on() || !checks_.is_pass_due(); });
  }

  // The target must have every row, and stop readers at every loss. Gaps may hold up the move.
  void move_rows() {
    checks_.freeze();
    on(leader(), 1s, [](Node& node, Deadline deadline) {
      kv::ShardDirectory& shards = node.coordinator().shard_directory();
      (void)shards.change(kv::MoveShard{{}, GroupId(1)}, shards.map().version(), deadline);
    });
    (void)context_.run_for(800ms);
    on(leader(), 1s, [this](Node& node, Deadline deadline) {
      if (rows_.read(node, deadline) && node.coordinator().group_of(keys_[0]) != group_)
        context_.report.reached("repair walk: repaired rows have moved");
    });
  }

  void accept_losses() {
    on(leader(), 2s, [this](Node& node, Deadline deadline) {
      rows_.check_acceptance(node, /*was_just_given=*/false, deadline);
      if (!rows_.has_met_loss() || draws_.chance(400'000)) return;
      is_over_ = true;  // The run ends unless the outcome is known.
      if (!node.recovery().accept_losses(deadline)) return;
      is_over_ = false;
      context_.report.reached("repair walk: a loss was accepted");
      if (!checks_.committed().gaps().ranges.empty())
        context_.fail("repair", "a wrong acceptance", "a gap has outlasted its acceptance");
      rows_.note_acceptance(knobs_ && (knobs_->was_small("recovery.losses.spans_max") ||
                                       knobs_->was_small("state.state_damage.listed_values_max")));
      rows_.check_acceptance(node, /*was_just_given=*/true, deadline);
      (void)rows_.read(node, deadline);
    });
  }

  RunContext& context_;
  const std::optional<DrawnKnobs>& knobs_;
  sim::ChoiceStream& draws_ = context_.choices.stream("repairs/walk");
  sim::ChoiceStream& extras_ = context_.choices.stream("repairs/extras");
  sim::ChoiceStream& forks_ = context_.choices.stream("repairs/forks");
  sim::ChoiceStream& absences_ = context_.choices.stream("repairs/absences");
  const bool scrubs_ = extras_.chance(200'000);  // Otherwise the walk reads the states, for speed.
  // Otherwise large values stay in the log, and only a snapshot makes a file of values.
  const bool has_small_segments_ = absences_.chance(300'000);
  const NodeConfig config_ = draw_small_cluster(draws_, scrubs_, has_small_segments_);
  const std::size_t size_ = config_.peers.size();
  const std::size_t groups_ = config_.group_count;
  const GroupId group_{draws_.choose(groups_)};
  // Such damage may cost the tokens, and a repeated batch may then act twice.
  const bool damages_files_ = draws_.chance(300'000);
  const std::vector<Bytes> keys_ = WalkedRows::draw_keys(draws_, group_);
  RepairChecks checks_{context_, config_, group_, keys_};
  Cluster& cluster_ = checks_.cluster();
  WalkedRows rows_{context_, checks_, group_, keys_, !damages_files_};
  std::set<std::size_t> held_;  // The service manager restarts all other nodes.
  AnnouncedLoss announced_{context_};
  DamageCost victims_;
  std::optional<std::size_t> left_behind_;  // See fork_logs().
  bool is_over_ = false;
};

void run_repair_walk(RunContext& context) {
  std::optional<DrawnKnobs> knobs;
  if (context.choices.stream("repairs/knobs").chance(250'000))
    knobs.emplace(context, /*differ=*/true);
  RepairWalk(context, knobs).run();
}

}  // namespace

Scenario repair_walk() {
  return {.name = "repair_walk",
          .promise =
              "Each row that a repair calls good is right, and a row is given up only if it has no "
              "current copy and an operator agrees.",
          .must_reach = {"recovery: rows were salvaged", "recovery: ran by itself",
                         "repair walk: a recovery gave up a row",
                         "repair walk: a loss was accepted", "kv: a value was repaired from a peer",
                         "repair walk: a repair outlasted a loss of power",
                         "repair walk: repaired rows have moved"},
          .run = run_repair_walk};
}

}  // namespace keelson::scenarios
