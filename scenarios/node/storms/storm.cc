#include "scenarios/node/storms/storm.h"

#include <fmt/format.h>

#include <algorithm>

#include "core/s3/store/records.h"
#include "scenarios/base/faults/fault_table.h"
#include "scenarios/node/clients/s3_signing.h"
#include "scenarios/node/cluster/catch_up_wait.h"
#include "scenarios/node/storms/built_in_script.h"
#include "sim/side_by_side.h"

namespace keelson::scenarios {

using std::chrono::milliseconds;
using std::chrono::seconds;

Storm::Storm(RunContext& context, StormOptions options)
    : context_(context),
      options_(std::move(options)),
      drawn_(draw_cluster(context, options_,
                          batch_hook(std::bind_front(&Storm::before_batch, this), context.trial))) {
  add_observer(oracles_);
  for (std::size_t number = 1; number <= cluster_.size(); ++number) {
    // A rolling upgrade that has come so far.
    if (context_.choices.stream("storm/knobs").chance(200'000) && options_.has_old_nodes)
      cluster_.set_protocol_version(number, raft::kProtocolVersionMin);
  }
  add_object_clients();
  nemesis_ = std::make_unique<Nemesis>(context_.world, nemesis_targets(), draw_plan());
  oracles_.watch().allow_for(nemesis_->disturbances());
  if (options_.operations) {
    operator_ = std::make_unique<Operator>(context_.world, cluster_, *options_.operations, claim(),
                                           context_.report);
    operator_->aim_at(victims_);
    operator_->tell_orders_to(std::bind_front(&ClusterOracles::note_order, &oracles_));
    operator_->check_answers_by(
        [this] { return oracles_.follows_logs() ? &oracles_.raft() : nullptr; });
  }
  probes_ = std::make_unique<ProbeWorkload>(
      context_.world, oracles_.probe_options(nemesis_->plan().conditions.links), claim(),
      nemesis_->disturbances(), context_.report);
}

Storm::~Storm() {
  stop_machines(context_.world);
}

void Storm::add_object_clients() {
  S3WorkloadOptions s3_options;
  s3_options.nodes = cluster_.size();
  s3_options.clients = std::max<std::size_t>(1, options_.s3_clients);
  s3_options.keys = root_keys(config().credentials);
  s3_options.interval = options_.s3_interval;
  s3_options.only_writes = options_.s3_only_writes || options_.broken_clocks;
  // Many clients need many objects, or the search for an order of theirs has no end.
  s3_options.keys_a_bucket = options_.s3_keys_a_bucket != 0
                                 ? options_.s3_keys_a_bucket
                                 : std::max<std::size_t>(2, options_.s3_clients);
  s3_options.value_bytes_most = options_.s3_value_bytes_most;
  if (config().group_count > 1 || options_.places_groups) {
    s3_options.buckets = {"bucket-a", "bucket-b", "bucket-c"};
  }
  s3_ = std::make_unique<S3Workload>(context_.world, s3_options, context_.report);
  sim::ChoiceStream& chance = context_.choices.stream("storm/knobs");
  if (options_.shards && chance.chance(options_.shards_per_thousand * 1000)) {
    add_shard_operator(s3_options);
  }
}

void Storm::add_shard_operator(const S3WorkloadOptions& s3_options) {
  ShardOperatorOptions options = *options_.shards;
  options.groups = config().group_count;
  for (const std::string& bucket : s3_options.buckets) {
    for (std::size_t i = 0; i < s3_options.keys_a_bucket; ++i) {
      options.keys.push_back(api::s3::object_record_key(bucket, S3Workload::key(i)));
    }
  }
  shard_operator_ = std::make_unique<ShardOperator>(context_.world, cluster_, std::move(options),
                                                    context_.report);
  shard_operator_->aim_at(victims_);
  shard_operator_->check_answers_by(std::bind_front(&ClusterOracles::shard_maps, &oracles_));
}

void Storm::before_batch(Scheduler& scheduler, const kv::Batch& batch) {
  if (!batch.conditions.empty())
    victims_.note_row(batch.conditions.back().key, /*is_damaged=*/false);
  holds_.maybe_hold(scheduler, batch);
}

FaultPlan Storm::draw_plan() {
  FaultPlan plan = draw_storm_plan(context_.choices, options_, config(), cluster_.size());
  // A user's plan may have a reason for each target.
  if (!plan.draw_later || options_.plan || options_.make_plan) return plan;
  plan.draw_later = [this, draw = plan.draw_later](std::size_t slot) {
    std::optional<FaultAction> fault = draw(slot);
    if (!fault || fault->targets.empty() || fault->aims_at_leader) return fault;
    const std::size_t drawn = fault->targets[0];
    const std::size_t aimed = victims_.node(drawn, cluster_.size());
    std::ranges::replace(fault->targets, aimed, drawn);
    fault->targets[0] = aimed;
    return fault;
  };
  return plan;
}

NemesisTargets Storm::nemesis_targets() {
  NemesisTargets targets;
  targets.nodes = cluster_.machines();
  targets.cores = config().cores;
  targets.clients = s3_->machines();
  std::ranges::copy(options_.clients, std::back_inserter(targets.clients));
  targets.leader = [this] { return latest_leader(); };
  targets.leaders_seen = [this] { return claim().reigns().size(); };
  targets.log_place = "wal/";
  targets.paged_file = "state/state.db";
  targets.before_begin = [this](const FaultAction& fault) {
    if (!fault.targets.empty()) victims_.note_fault(fault.targets[0]);
  };
  targets.before_stop = [this](std::size_t node) {
    claim().signalled_to_stop(NodeId(node + 1), cluster_.machine(node + 1));
  };
  targets.before_restart = [this](std::size_t node) {
    if (!options_.versions_change) return;
    for (std::size_t each = node; each < cluster_.size(); each += cluster_.first_nodes()) {
      if (cluster_.machine(each + 1).is_running()) return;  // A sibling still runs its release.
    }
    cluster_.set_protocol_version(node + 1, draw_version(context_.choices, node));
  };
  targets.on_ended = [this](std::size_t node, sim::EndReason reason, const std::string& why) {
    return node_ended(node, reason, why);
  };
  targets.is_whole = [this](std::size_t node) { return oracles_.is_whole(node); };
  if (options_.joiners > 0) targets.harmed_most = FaultBudget::minority_of(config().peers.size());
  if (options_.operations && options_.operations->changes_membership) {
    const bool has_three = std::min(options_.operations->voters_least, config().peers.size()) >= 3;
    targets.harmed_most = has_three ? 1 : 0;
  }
  // A group of three survives one lost disk, however large the cluster is.
  if (options_.places_groups) targets.harmed_most = options_.dies_after_storm ? 0 : 1;
  targets.log_at_rest = [this](std::size_t node) {
    const LogTap::Place last = oracles_.log_of(node).last_batch();
    return std::pair(last.path, last.offset);
  };
  targets.log_syncs = [this](std::size_t node) { return oracles_.log_of(node).syncs(); };
  return targets;
}

void Storm::end_epoch() {
  probes_->stop();
  oracles_.end_logs();
}

void Storm::on_applied(const sim::Machine& machine, GroupId group, const raft::Entry& entry) {
  ApplyBroadcast::on_applied(machine, group, entry);
  for (const auto& episode : episodes_) episode->on_applied(group, entry);
}

void Storm::on_starting(const sim::Machine& machine, const NodeConfig& config) {
  started_[cluster_.number_of(machine) - 1] = context_.world.now();
  ApplyBroadcast::on_starting(machine, config);
}

// A test may have struck the disk by hand. Neither a full disk nor a damaged value is an excuse.
bool Storm::may_end(std::size_t node) {
  const sim::SimDisk& disk = cluster_.machine(node + 1).disk();
  const auto is_io_error = [](const auto& fault) { return fault.first.starts_with("disk.eio_"); };
  const auto is_value = [](const sim::DiskHarm& harm) {
    return harm.path.starts_with("wal/kept-");
  };
  const auto damages = [](const auto& fault) { return row_of(fault.first).has(FaultRow::damages); };
  if (!std::ranges::all_of(disk.harms(), is_value)) return true;
  // An error excuses only the process that got it.
  if (disk.last_error_at().value_or(started_[node]) < started_[node] &&
      std::ranges::none_of(nemesis_->begun(), damages))
    return false;
  return nemesis_->may_fail(node) ||
         (disk.last_error_at() &&
          std::ranges::any_of(context_.world.ledger().counts(), is_io_error));
}

// True asks for a new disk: what is durable cannot be used any more, and the node says so.
bool Storm::node_ended(std::size_t node, sim::EndReason reason, const std::string& why) {
  if (damaged_.contains(node)) return false;
  const sim::TrueTime now = context_.world.now();
  const std::string& failure = cluster_.start_failure(node + 1);
  const bool excused = may_end(node);
  // Outside the fault budget, a harmed disk may hold the last copy of something.
  const bool is_harmed =
      cluster_.machine(node + 1).disk().is_harmed() && nemesis_->budget().is_harmed(node);
  if (reason == sim::EndReason::fail_stopped) {
    context_.report.reached("node: ended itself when its disk failed");
    if (!excused) {
      context_.report.fail("node end", "fail stop",
                           fmt::format("n{} ended itself: {}", node + 1, why), now);
    }
    return is_harmed && why.find("cannot be read") != std::string::npos;
  }
  if (failure.empty()) return false;
  // A start gives up after a minute by its own clock, and an outage may hold the disk for longer.
  const bool has_waited_for_disk =
      now - started_[node] > seconds(50) && context_.world.ledger().counts().contains("disk.stuck");
  if (!excused && !has_waited_for_disk) {
    context_.report.fail("node end", "start", fmt::format("n{}: {}", node + 1, failure), now);
  }
  if (is_harmed) context_.report.reached("node: refused to start on a harmed disk");
  return is_harmed;
}

void Storm::explain_lack_of_progress() {
  constexpr std::string_view kOracles[] = {"liveness", "every node serves", "unfinished"};
  constexpr Duration kRecent = seconds(5);
  const std::optional<Failure>& failure = context_.report.failure();
  const std::optional<Cluster::Refusal>& refusal = cluster_.last_refusal();
  if (!failure || std::ranges::count(kOracles, failure->oracle) == 0) return;
  if (!refusal || failure->at - refusal->at > kRecent) return;
  context_.report.add_to_failure("; last of all, " + refusal->words);
}

void run_storm(RunContext& context, StormOptions options) {
  Storm storm(context, std::move(options));
  storm.run();
  storm.explain_lack_of_progress();
}

// --- the phases: the set-up, safety under faults, and progress afterwards ---

void Storm::add(std::unique_ptr<Workload> workload, WorkloadDemands demands) {
  Workload& added = *workload;
  demands.bound = stretched(demands.bound, config().election_timeout);
  workloads_.add(added, std::move(demands), std::move(workload));
}

void Storm::run(Workload* workload, const StagedStorm& words) {
  if (workload != nullptr) {
    workloads_.add(*workload, {words.protocol, words.no_set_up, words.no_end});
  }
  if (!begin()) return;
  rage();
  finish();
}

bool Storm::begin() {
  if (!set_up() || !tell_episodes(&Episode::before_faults) || !workloads_.start()) return false;
  if (!workloads_.is_empty() && context_.choices.stream("storm/has holds").chance(400'000)) {
    holds_.start();
  }
  return true;
}

void Storm::finish() {
  holds_.stop();
  context_.report.reached("storm: a batch was held after its read", holds_.count());
  if (context_.report.failed()) return;
  if (!is_healed_) heal();
  workloads_.stop();
  if (!tell_episodes(&Episode::after_healing)) return;
  if (options_.changes_members() && !settle_membership()) return;
  demand_progress();
  if (context_.report.failed() || !workloads_.settle() || !tell_episodes(&Episode::at_rest)) return;
  stop_orderly();
  check();
  workloads_.check();
}

// Returns false if the run has failed.
bool Storm::tell_episodes(void (Episode::*step)()) {
  for (const auto& episode : episodes_) {
    if (!context_.report.failed()) run_script([&] { (*episode.*step)(); });
  }
  return !context_.report.failed();
}

bool Storm::play_episodes() {
  const auto play_alone = [this](Episode::Turn turn) {
    for (const auto& episode : episodes_) {
      if (episode->turn() == turn && !context_.report.failed())
        run_script([&] { episode->play(); });
    }
    return !context_.report.failed();
  };
  if (!play_alone(Episode::Turn::first)) return false;
  std::vector<std::function<void()>> together;
  for (const auto& episode : episodes_) {
    if (episode->turn() == Episode::Turn::together)
      together.emplace_back([&] { run_script([&] { episode->play(); }); });
  }
  if (together.size() > 1) context_.report.reached("storm: episodes overlapped");
  sim::run_side_by_side(context_.world, together);
  return play_alone(Episode::Turn::last);
}

bool Storm::set_up() {
  cluster_.start();
  if (drawn_.is_spread && !spread_groups(context_, cluster_)) return false;
  if (!options_.own_cluster) s3_->start();
  const bool is_up =
      options_.own_cluster || context_.demand("set-up", "a healthy cluster took no writes",
                                              stretched(seconds(20), config().election_timeout),
                                              [this] { return s3_->is_set_up(); });
  if (is_up && options_.probes) probes_->start();
  return is_up;
}

void Storm::rage() {
  nemesis_->start();
  oracles_.start();
  if (operator_) operator_->start();
  if (shard_operator_) shard_operator_->start();
  rage_began_ = context_.world.now();
  rage_ends_ = rage_began_ + options_.safety_span;
  if (limits_work_ && context_.choices.stream("storm/limits work").chance(970'000)) watch_work();
  if (operator_) watch_snapshots(0, {});
  if (options_.stop_clocks_per_thousand > 0) watch_for_leaders(0);
  if (play_episodes()) {
    while (context_.run_until(std::max(rage_ends_, context_.world.now())) &&
           context_.world.now() < rage_ends_) {
    }
  }
  for (const auto& [kind, count] : nemesis_->begun()) {
    context_.report.count(name_of(kind), count);
  }
}

bool Storm::calm_down() {
  nemesis_->hold(std::chrono::hours(1));
  const auto are_up = [this] {
    for (std::size_t number = 1; number <= cluster_.size(); ++number) {
      if (!config().peers.contains(machine_of(cluster_.id_of(number)))) continue;
      Node* const node = cluster_.node(number);
      if (node == nullptr || node->coordinator().is_draining()) return false;
    }
    return true;
  };
  // A node may have been told to stop, or have met a disk error, and not have ended yet.
  return context_.run_for(milliseconds(100)) &&
         context_.demand("start", "after faults ended, a node did not start", seconds(20), are_up);
}

void Storm::rage_on(Duration span) {
  wake_clients();
  nemesis_->resume(span);
  nemesis_->prolong(context_.world.now() + span - rage_began_);
  prolong(span);
}

void Storm::prolong(Duration span) {
  rage_ends_ = std::max(rage_ends_, context_.world.now() + span);
}

void Storm::let_clients_rest(bool do_rest) {
  do_clients_rest_ = do_rest;
  wake_clients();
}

// A few runs would take a third of a gate's time. Their clients go on in short bursts, with pauses
// that grow with the events, so that late faults still meet requests.
void Storm::watch_work() {
  constexpr std::int64_t kEventsWithoutPause = 20'000;
  constexpr Duration kBurst = milliseconds(300);
  constexpr Duration kPauseMax = seconds(3);
  if (is_healed_) return;
  const sim::TrueTime now = context_.world.now();
  const auto events = static_cast<std::int64_t>(context_.world.events().taken());
  if (events > kEventsWithoutPause && now >= pace_lasts_until_) {
    const Duration pause = std::min(2 * kBurst * events / kEventsWithoutPause, kPauseMax);
    set_clients_pausing(!do_clients_pause_);
    pace_lasts_until_ = now + (do_clients_pause_ ? pause : kBurst);
    context_.report.reached("storm: clients paused in a run with many events");
  }
  context_.world.at(now + kBurst / 3, [this] { watch_work(); });
}

void Storm::set_clients_pausing(bool do_pause) {
  do_clients_pause_ = do_pause;
  s3_->set_resting(do_clients_rest_ || do_pause);
  workloads_.set_resting(do_clients_rest_ || do_pause);
}

// An episode has come to a step that needs requests, however many events came before it.
void Storm::wake_clients() {
  set_clients_pausing(false);
  pace_lasts_until_ = context_.world.now() + milliseconds(1200);
}

// Each new leader begins its own snapshot, so a long one never ends while the operator hands
// leadership on. Episodes demand progress of a calm storm, so there the operator lets it end.
void Storm::watch_snapshots(std::uint64_t steps_seen, Duration busy_for) {
  constexpr Duration kLookEvery = seconds(1);
  constexpr Duration kPatience = seconds(5);
  if (is_healed_) return;
  const std::uint64_t steps = count_in(context_.report, kSnapshotSteps);
  busy_for = steps > steps_seen && nemesis_->is_held() ? busy_for + kLookEvery : Duration();
  operator_->set_awaiting_snapshot(busy_for >= kPatience);
  context_.world.at(context_.world.now() + kLookEvery,
                    [this, steps, busy_for] { watch_snapshots(steps, busy_for); });
}

bool Storm::prepare_for_loss() {
  s3_->stop();
  if (!workloads_.finish_before_loss() ||
      !CatchUpWait(context_, options_.liveness_bound)
           .demand("no progress", "in a calm cluster, a client did not get its answer",
                   [this] { return s3_->has_stopped(); })) {
    return false;
  }
  wake_clients();
  s3_->check();
  return !context_.report.failed();
}

void Storm::heal() {
  is_healed_ = true;
  wake_clients();
  s3_->stop();
  if (operator_) operator_->stop();
  if (shard_operator_) shard_operator_->stop();
  core_.heal(*nemesis_);
}

bool Storm::settle_membership() {
  operator_->settle();
  CatchUpWait wait(context_, options_.liveness_bound);
  if (!wait.demand("membership", "after faults ended, the groups did not get one membership",
                   [this] { return operator_->is_settled(); })) {
    return false;
  }
  std::vector<std::size_t> voters;
  for (const NodeId voter : operator_->voters()) voters.push_back(voter.value - 1);
  core_.set_nodes(std::move(voters));
  return true;
}

void Storm::demand_progress() {
  if (!core_.demand_leader() ||
      !CatchUpWait(context_, options_.liveness_bound)
           .demand("no progress", "after faults ended, a client did not get its answer",
                   [this] { return s3_->has_stopped(); })) {
    return;
  }
  if (shard_operator_ && !core_.demand_settled_shards(*shard_operator_)) return;
  if (core_.demand_voters() && core_.demand_whole_service())
    core_.demand_undisturbed_leader(*nemesis_);
}

void Storm::check() {
  oracles_.check();
  if (!context_.report.failed() && options_.keeps_writes) s3_->check();
}

// Looks every millisecond whether somebody new leads.
void Storm::watch_for_leaders(std::size_t reigns_seen) {
  if (nemesis_->is_over()) return;
  const auto leader = latest_leader();
  if (leader && claim().reigns().size() > reigns_seen) {
    reigns_seen = claim().reigns().size();
    sim::ChoiceStream& chance = context_.choices.stream("storm/strike");
    chance.begin_item();
    if (chance.chance(options_.stop_clocks_per_thousand * 1000)) {
      stop_clock_of_leader(*leader);
    };
  }
  context_.world.at(context_.world.now() + milliseconds(1),
                    [this, reigns_seen] { watch_for_leaders(reigns_seen); });
}

// It is cut off for about as long as the others need to elect another, but not for so long that
// they give up its connections: what they had answered before comes late, to a leader whose clock
// says that no time has passed.
void Storm::stop_clock_of_leader(std::size_t leader) {
  sim::ChoiceStream& chance = context_.choices.stream("storm/strike");
  const Duration step = config().election_timeout / 100;
  const Duration delay = step * static_cast<std::int64_t>(chance.choose(200));
  FaultAction isolation;
  isolation.kind = FaultKind::isolate;
  isolation.duration = step * static_cast<std::int64_t>(100 + chance.choose(150));
  isolation.targets = {leader};
  FaultAction freeze = isolation;
  freeze.kind = FaultKind::freeze_clock;
  freeze.duration += config().election_timeout / 2;
  context_.world.at(context_.world.now() + delay, [this, isolation, freeze] {
    // A frozen clock stays frozen for its whole span.
    if (context_.world.now() + freeze.duration >= rage_ends_) return;
    nemesis_->strike(freeze);
    nemesis_->strike(isolation);
  });
}

}  // namespace keelson::scenarios
