#include "scenarios/node/storms/storm.h"

#include <fmt/format.h>

#include <algorithm>

#include "core/s3/store/records.h"
#include "scenarios/node/clients/s3_signing.h"
#include "scenarios/node/cluster/condition_trial.h"
#include "scenarios/stage/words.h"
#include "sim/network/sim_network.h"

namespace keelson::scenarios {

namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

// What the way to a node and back may add to an answer's time under these conditions.
Duration allowance(const sim::LinkConditions& links) {
  Duration allowed = milliseconds(100);
  if (links.tail_per_million > 0) allowed += 4 * links.tail_most;
  if (links.loss_per_million > 0) allowed += 16 * links.retransmit_after;
  if (links.bytes_per_second > 0) allowed += seconds(1);
  return allowed;
}

void draw_limits(sim::ChoiceStream& chance, NodeConfig& config) {
  config.committed_bytes_max = pick<std::size_t>(chance, {4 << 20, 1 << 10, 1});
  config.inflight_appends_max = pick<std::size_t>(chance, {64, 3, 1});
  config.inflight_bytes_max = pick<std::size_t>(chance, {8 << 20, 2 << 10});
  config.peer_queue_bytes_max = pick<std::size_t>(chance, {32 << 20, 8 << 10});
  config.peer_calls_max = pick<std::size_t>(chance, {256, 4});
}

}  // namespace

Storm::Storm(RunContext& context, StormOptions options)
    : context_(context), options_(std::move(options)),
      chance_(context.choices.stream("storm/knobs")), config_(draw_config()),
      raft_checks_(context.report), stamp_check_(context.report), shard_checks_(context.report) {
  draw_operations();
  cluster_ = std::make_unique<Cluster>(context_.world, config_, this, options_.joiners);
  if (options_.has_model) model_ = std::make_unique<ModelCheck>(context_, *cluster_);
  for (std::size_t i = 0; i < cluster_->size(); ++i) {
    core_.push_back(i);
    // A rolling upgrade that has come so far.
    const bool is_old =
        chance_.chance(200'000) && !options_.places_groups && options_.has_old_nodes;
    if (is_old) cluster_->set_protocol_version(i + 1, raft::kProtocolVersionMin);
  }
  was_wiped_.resize(cluster_->size());
  wire_tap_ = std::make_unique<WireTap>(context_.world, GroupId(0), raft_checks_, claim_,
                                        context_.report);
  add_oracles();
  if (config_.lease > Duration::zero() && !options_.broken_clocks) {
    lease_checks_ = std::make_unique<LeaseChecks>(context_.world, *cluster_, config_.group_count,
                                                  context_.report);
  }
  judge_ = &context_.world.add_machine("judge");
  S3WorkloadOptions s3_options;
  s3_options.nodes = cluster_->size();
  s3_options.clients = std::max<std::size_t>(1, options_.s3_clients);
  s3_options.keys = root_keys(config_.credentials);
  s3_options.interval = options_.s3_interval;
  s3_options.only_writes = options_.s3_only_writes || options_.broken_clocks;
  // Many clients need many objects, or the search for an order of theirs has no end.
  s3_options.keys_a_bucket = options_.s3_keys_a_bucket != 0
                                 ? options_.s3_keys_a_bucket
                                 : std::max<std::size_t>(2, options_.s3_clients);
  s3_options.value_bytes_most = options_.s3_value_bytes_most;
  if (config_.group_count > 1 || options_.places_groups) {
    s3_options.buckets = {"bucket-a", "bucket-b", "bucket-c"};
  }
  s3_ = std::make_unique<S3Workload>(context_.world, s3_options, context_.report);
  if (options_.shards && chance_.chance(options_.shards_per_thousand * 1000)) {
    add_shard_operator(s3_options);
  }

  nemesis_ = std::make_unique<Nemesis>(context_.world, nemesis_targets(), draw_plan());
  if (options_.operations) {
    operator_ = std::make_unique<Operator>(context_.world, *cluster_, *options_.operations,
                                           claim_, context_.report);
  }

  ProbeWorkloadOptions probe_options;
  probe_options.nodes = cluster_->size();
  probe_options.first_nodes = cluster_->first_nodes();
  if (options_.model_sees_probes) probe_options.model = model_.get();
  probe_options.has_shared_port = !config_.shared_listen.empty();
  probe_options.interval = options_.probe_interval;
  probe_options.bound.budget = config_.probe_timeout;
  probe_options.bound.allowance = allowance(nemesis_->plan().conditions.links);
  probe_options.bound.drift_ppm_most = options_.profile.drift_ppm_most;
  probe_options.stale_probes = &stale_probes_.emplace(*cluster_, claim_, context_.report);
  wire_tap_->tell_reads_to(*stale_probes_);
  probes_ = std::make_unique<ProbeWorkload>(context_.world, probe_options, claim_,
                                            nemesis_->disturbances(), context_.report);
}

void Storm::add_shard_operator(const S3WorkloadOptions& s3_options) {
  ShardOperatorOptions options = *options_.shards;
  options.groups = config_.group_count;
  for (const std::string& bucket : s3_options.buckets) {
    for (std::size_t i = 0; i < s3_options.keys_a_bucket; ++i) {
      options.keys.push_back(api::s3::object_record_key(bucket, S3Workload::key(i)));
    }
  }
  shard_operator_ = std::make_unique<ShardOperator>(context_.world, *cluster_, std::move(options),
                                                    context_.report);
}

NemesisTargets Storm::nemesis_targets() {
  NemesisTargets targets;
  targets.nodes = cluster_->machines();
  targets.cores = config_.cores;
  targets.clients = s3_->machines();
  targets.leader = [this] { return latest_leader(); };
  targets.leaders_seen = [this] { return claim_.reigns().size(); };
  targets.log_place = "wal/";
  targets.paged_file = "state/state.db";
  targets.before_stop = [this](std::size_t node) {
    claim_.told_to_stop(NodeId(node + 1), context_.world.now());
  };
  targets.before_restart = [this](std::size_t node) {
    claim_.started_again(NodeId(node + 1));
    claim_.handed_over(NodeId(node + 1));
    if (options_.versions_change) draw_version(node);
    if (!is_first_epoch_) return;
    log_taps_[node]->on_restart();
    raft_checks_.on_restart(cluster_->id_of(node + 1));
  };
  targets.on_ended = [this](std::size_t node, sim::EndReason reason, const std::string& why) {
    return node_ended(node, reason, why);
  };
  targets.on_wiped = [this](std::size_t node) {
    log_taps_[node]->on_wiped();
    raft_checks_.on_wiped(cluster_->id_of(node + 1));
    was_wiped_[node] = true;
  };
  targets.is_whole = [this](std::size_t node) { return is_whole(node); };
  if (options_.joiners > 0) targets.harmed_most = FaultBudget::minority_of(config_.peers.size());
  if (options_.operations && options_.operations->changes_membership) {
    const bool has_three = std::min(options_.operations->voters_least, config_.peers.size()) >= 3;
    targets.harmed_most = has_three ? 1 : 0;
  }
  // A group of three survives one lost disk, however large the cluster is.
  if (options_.places_groups) targets.harmed_most = options_.dies_after_storm ? 0 : 1;
  targets.log_at_rest = [this](std::size_t node) {
    const LogTap::Place last = log_taps_[node]->last_batch();
    return std::pair(last.path, last.offset);
  };
  targets.log_syncs = [this](std::size_t node) { return log_taps_[node]->syncs(); };
  return targets;
}

Storm::~Storm() {
  stop_machines(context_.world);
  context_.world.network().set_tap(nullptr);
  for (sim::Machine* const machine : cluster_->machines()) machine->disk().set_tap(nullptr);
}

void Storm::draw_version(std::size_t node) {
  constexpr std::uint32_t kVersions = raft::kProtocolVersionMax - raft::kProtocolVersionMin + 1;
  sim::ChoiceStream& chance = context_.choices.stream(fmt::format("storm/version/n{}", node + 1));
  const auto back = static_cast<std::uint32_t>(chance.choose(kVersions));
  cluster_->set_protocol_version(node + 1, raft::kProtocolVersionMax - back);
}

void Storm::draw_operations() {
  if (!options_.operations) return;
  if (!chance_.chance(options_.operations_per_thousand * 1000)) {
    options_.operations.reset();
    options_.joiners = 0;
    return;
  }
  options_.operations->groups = config_.group_count;
}

// A script names its machines, a storm of one group is about one log, and a storm that places
// groups itself has its own shapes. The planner would also undo an operator's changes of members,
// such as those that let a single node grow.
Storm::Reshaping Storm::draw_reshaping() {
  using Spread = StormOptions::Spread;
  if (options_.spread == Spread::none) return Reshaping::none;
  if (options_.spread != Spread::drawn) {
    options_.places_groups = true;
    return options_.spread == Spread::placement ? Reshaping::placement : Reshaping::two_cores;
  }
  if (options_.plan || options_.groups == 1 || options_.places_groups) return Reshaping::none;
  const auto drawn =
      static_cast<Reshaping>(context_.choices.stream("storm/shape").choose_weighted({32, 2, 3, 3}));
  if (drawn < Reshaping::placement) return drawn;
  const bool changes_members = options_.operations && options_.operations_per_thousand == 1000;
  if (changes_members || options_.nodes == 1) {
    return Reshaping::more_groups;
  }
  options_.operations_per_thousand = 0;
  options_.places_groups = true;
  return drawn;
}

// Swarm: each run has a cluster of its own shape, with limits small enough to be met.
NodeConfig Storm::draw_config() {
  std::size_t nodes = options_.nodes != 0 ? options_.nodes : (chance_.chance(200'000) ? 5 : 3);
  std::size_t groups = options_.groups != 0 ? options_.groups : 1 + chance_.choose(3);
  if (reshaping_ == Reshaping::more_groups) groups += 3;
  if (is_spread()) {
    nodes = reshaping_ == Reshaping::placement ? 5 : 3;
    groups = 3 + context_.choices.stream("storm/shape").choose(2);
  }
  NodeConfig config = scenario_config(nodes, groups);
  if (reshaping_ == Reshaping::two_cores) config.cores = 2;
  config.election_timeout = milliseconds(pick<int>(chance_, {250, 150, 400}));
  config.heartbeat_interval = config.election_timeout / 5;
  config.probe_timeout = milliseconds(pick<int>(chance_, {500, 100, 1000}));
  const bool lease = chance_.chance(500'000);
  if (lease && options_.leases) config.lease = config.election_timeout * 9 / 10;
  config.wal_segment_bytes = pick<std::uint64_t>(chance_, {64 << 20, 64 << 10, 4 << 10});
  config.append_bytes_max = pick<std::size_t>(chance_, {1 << 20, 1 << 10, 1});
  config.log_bytes_max = pick<std::uint64_t>(chance_, {16 << 20, 16 << 10, 1 << 10});
  config.wal_bytes_max = config.wal_segment_bytes * pick<std::uint64_t>(chance_, {16, 4, 2});
  config.wal_preallocate_bytes = pick<std::uint64_t>(chance_, {0, 4 << 10});
  config.snapshot_chunk_bytes = pick<std::size_t>(chance_, {256 << 10, 4 << 10, 100});
  config.state_unsaved_bytes_limit = pick<std::uint64_t>(chance_, {4 << 20, 2 << 10, 0});
  // Shorter than the clients' patience, or they never hear how their requests end.
  config.request_timeout = milliseconds(pick<int>(chance_, {2000, 800, 300}));
  if (chance_.chance(500'000)) config.peer_secret = "the secret of a storm";
  config.balance_interval =
      milliseconds(pick<int>(context_.choices.stream("storm/balance"), {0, 500, 2000}));
  draw_limits(context_.choices.stream("storm/raft limits"), config);
  // One request may make 32 calls at once, and the leader that gets them may have no clients now.
  if (is_spread()) config.peer_calls_max = std::max<std::size_t>(config.peer_calls_max, 40);
  config.body_bytes_least =
      pick<std::uint64_t>(context_.choices.stream("storm/bodies"), {64 << 10, 100, 8});
  // A node whose clock stands still never ends a pause, and so could serve no stale read.
  if (!options_.broken_clocks) {
    config.state_slice_rows =
        pick<std::size_t>(context_.choices.stream("storm/slices"), {1024, 64, 8});
  }
  // A scrub that blames a healthy replica ends its node, which fails the run.
  if (context_.choices.stream("storm/scrub").chance(100'000)) config.scrub_interval = seconds(1);
  config.batch_hook = batch_hook(std::bind_front(&BatchHolds::maybe_hold, &holds_), context_.trial);
  if (options_.adjust) options_.adjust(config);
  return config;
}

FaultPlan Storm::draw_plan() {
  if (options_.plan) return *options_.plan;
  FaultProfile profile = options_.profile;
  profile.election_timeout = config_.election_timeout;
  profile.written_places = {"wal/", "state/"};
  profile.places = {"wal/", "state/", "IDENTITY", "wal/kept-"};
  // A lease rests on clocks that run within a tenth of each other; a clock that stands still does
  // not.
  if (config_.lease > Duration::zero() && !options_.broken_clocks) {
    profile.set(FaultKind::freeze_clock, 0);
  }
  if (options_.make_plan) return options_.make_plan(cluster_->size(), profile);
  return draw_fault_plan_in_time(context_.choices, cluster_->size(), options_.safety_span, profile);
}

void Storm::add_oracles() {
  context_.world.network().set_tap(wire_tap_.get());
  raft_checks_.expect_durable_evidence();
  raft::Configuration founders;
  for (const auto& [id, address] : config_.peers) founders.members[id] = {};
  raft_checks_.set_founders(std::move(founders));
  raft_checks_.tell_lone_leaders_to([this](NodeId node, GroupId group, raft::Term term) {
    if (group == GroupId(0)) claim_.leads(node, term, context_.world.now());
  });
  claim_.demand_own_entry([this](raft::Term term) {
    return raft_checks_.quorum_has_held(GroupId(0), term);
  });
  for (std::size_t number = 1; number <= cluster_->size(); ++number) {
    sim::Machine& machine = cluster_->machine(number);
    wire_tap_->add_node(machine, cluster_->id_of(number));
    log_taps_.push_back(
        std::make_unique<LogTap>(machine, cluster_->id_of(number), raft_checks_, context_.report));
    machine.disk().set_tap(log_taps_.back().get());
  }
}

void Storm::end_epoch() {
  if (!std::exchange(is_first_epoch_, false)) return;
  probes_->stop();
  context_.world.network().set_tap(nullptr);
  for (sim::Machine* const machine : cluster_->machines()) machine->disk().set_tap(nullptr);
  if (lease_checks_) lease_checks_->set_groups(0);
}

std::function<void()> Storm::take_image(std::size_t node, Incarnation directory) {
  sim::Machine& machine = cluster_->machine(node + 1);
  return [this, node, directory, &machine, image = machine.disk().visible_content(),
          tap = *log_taps_[node], restore = raft_checks_.take_image(cluster_->id_of(node + 1))] {
    CHECK(!machine.is_running());
    machine.disk().fill(image);
    log_taps_[node] = std::make_unique<LogTap>(tap);
    log_taps_[node]->on_power_loss(machine);  // Unsynced writes of that moment are durable now.
    machine.disk().set_tap(log_taps_[node].get());
    restore();
    if (model_) model_->on_rolled_back(directory);
    rolled_back_.insert(node);
  };
}

std::optional<std::size_t> Storm::latest_leader() const {
  if (!is_first_epoch_) {
    const auto number = cluster_->leader_of(GroupId(0));
    return number ? std::optional(*number - 1) : std::nullopt;
  }
  const auto reign = claim_.latest();
  if (!reign) return std::nullopt;
  return reign->node.value - 1;
}

void Storm::on_applied(const sim::Machine& machine, GroupId group, const raft::Entry& entry) {
  for (ApplyObserver* const observer : observers_) observer->on_applied(machine, group, entry);
  for (const auto& episode : episodes_) episode->on_applied(group, entry);
  if (!is_first_epoch_) return;
  raft_checks_.on_applied(cluster_->id_of(machine.index()), group, entry, context_.world.now());
  stamp_check_.on_applied(group, entry, context_.world.now());
  shard_checks_.on_applied(group, entry, context_.world.now());
  if (options_.on_applied) options_.on_applied(group, entry);
  if (!raft::is_configuration(entry.kind)) return;
  Committed& latest = configurations_[group];
  if (entry.index <= latest.index) return;
  const auto configuration = raft::decode_configuration(entry.data);
  CHECK(configuration.has_value());
  latest = {entry.index, *configuration};
}

void Storm::on_installed(const sim::Machine& machine, GroupId group,
                         const raft::StateLabel& label) {
  if (!is_first_epoch_) return;
  raft_checks_.on_installed(cluster_->id_of(machine.index()), group, label, context_.world.now());
}

void Storm::on_founded(const sim::Machine& /*machine*/, GroupId group,
                       const raft::Configuration& founders) {
  if (group.value < config_.group_count) return;
  group_count_ = std::max<std::size_t>(group_count_, group.value + 1);
  if (!is_first_epoch_) return;
  configurations_.try_emplace(group, Committed{.index = {}, .configuration = founders});
  raft_checks_.on_founded(group, founders, context_.world.now());
  if (lease_checks_) lease_checks_->set_groups(group_count_);
  if (options_.on_founded) options_.on_founded(group, founders);
}

void Storm::on_removed(const sim::Machine& machine, GroupId group) {
  raft_checks_.on_removed(cluster_->id_of(machine.index()), group);
}

void Storm::on_state(const sim::Machine& machine, GroupId group, raft::LogIndex index,
                     std::uint64_t digest) {
  for (ApplyObserver* const each : observers_) each->on_state(machine, group, index, digest);
  if (!is_first_epoch_) return;
  const NodeId node = cluster_->id_of(machine.index());
  raft_checks_.on_state(node, group, index, digest, context_.world.now());
}

bool Storm::is_whole(std::size_t node) {
  return is_admitted(node) && !cluster_->machine(node + 1).disk().is_harmed() && has_state(node);
}

// A state that was put aside is no harm on the disk any more, and what was in it is still missing.
bool Storm::has_state(std::size_t node) {
  Node* const its_node = cluster_->node(node + 1);
  if (its_node == nullptr) return false;  // Who knows.
  for (std::size_t number = 0; number < group_count_; ++number) {
    if (!its_node->raft().has_group(GroupId(number))) return false;
    if (its_node->raft().core(GroupId(number)).needs_snapshot()) return false;
  }
  return true;
}

// Whether the node is a voter of every group, by what was committed, with the disk that it has now.
bool Storm::is_admitted(std::size_t node) {
  if (!was_wiped_[node]) return true;
  const auto identity = cluster_->machine(node + 1).disk().read_visible("IDENTITY");
  if (!identity) return false;
  for (std::size_t number = 0; number < group_count_; ++number) {
    const auto& members = configurations_[GroupId(number)].configuration.members;
    const auto member = members.find(cluster_->id_of(node + 1));
    if (member == members.end() || !member->second.is_voter) return false;
    const auto line = fmt::format("incarnation {:016x}\n", member->second.incarnation.value);
    if (identity->find(line) == Bytes::npos) return false;
  }
  return true;
}

// True asks for a new disk: what is durable cannot be used any more, and the node says so.
bool Storm::node_ended(std::size_t node, sim::EndReason reason, const std::string& why) {
  if (damaged_.contains(node)) return false;
  const sim::TrueTime now = context_.world.now();
  const std::string& failure = cluster_->start_failure(node + 1);
  const bool excused = nemesis_->may_fail(node);
  // Outside the fault budget, a harmed disk may hold the last copy of something.
  const bool is_harmed =
      cluster_->machine(node + 1).disk().is_harmed() && nemesis_->budget().is_harmed(node);
  if (reason == sim::EndReason::fail_stopped) {
    context_.report.reached("node: ended itself when its disk failed");
    if (!excused) {
      context_.report.fail("node end", "fail stop",
                           fmt::format("n{} ended itself: {}", node + 1, why), now);
    }
    return is_harmed && why.find("cannot be read") != std::string::npos;
  }
  if (failure.empty()) return false;
  if (!excused) {
    context_.report.fail("node end", "start", fmt::format("n{}: {}", node + 1, failure), now);
  }
  if (is_harmed) context_.report.reached("node: refused to start on a harmed disk");
  return is_harmed;
}

void run_storm(RunContext& context, StormOptions options) {
  Storm(context, std::move(options)).run();
}

}  // namespace keelson::scenarios
