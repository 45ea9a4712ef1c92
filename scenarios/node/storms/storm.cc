#include "scenarios/node/storms/storm.h"

#include <fmt/format.h>

#include <algorithm>

#include "core/s3/store/records.h"
#include "scenarios/node/clients/s3_signing.h"
#include "scenarios/node/cluster/condition_trial.h"

namespace keelson::scenarios {

Storm::Storm(RunContext& context, StormOptions options)
    : context_(context),
      options_(std::move(options)),
      drawn_(draw_cluster(
          context, options_,
          batch_hook(std::bind_front(&BatchHolds::maybe_hold, &holds_), context.trial))) {
  add_observer(oracles_);
  for (std::size_t number = 1; number <= cluster_.size(); ++number) {
    // A rolling upgrade that has come so far.
    const bool is_old =
        context_.choices.stream("storm/knobs").chance(200'000) && options_.has_old_nodes &&
        (!options_.places_groups || options_.oldest_version >= raft::kVersionOfGrowth);
    if (is_old) cluster_.set_protocol_version(number, options_.oldest_version);
  }
  add_object_clients();
  nemesis_ = std::make_unique<Nemesis>(
      context_.world, nemesis_targets(),
      draw_storm_plan(context_.choices, options_, config(), cluster_.size()));
  if (options_.operations) {
    operator_ = std::make_unique<Operator>(context_.world, cluster_, *options_.operations, claim(),
                                           context_.report);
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
  targets.before_stop = [this](std::size_t node) {
    claim().told_to_stop(NodeId(node + 1), context_.world.now());
  };
  targets.before_restart = [this](std::size_t node) {
    if (!options_.versions_change) return;
    cluster_.set_protocol_version(node + 1, draw_version(context_.choices, options_, node));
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

// A test may have struck the disk by hand. Neither a full disk nor a damaged value is an excuse.
bool Storm::may_end(std::size_t node) {
  const sim::SimDisk& disk = cluster_.machine(node + 1).disk();
  const auto is_io_error = [](const auto& fault) { return fault.first.starts_with("disk.eio_"); };
  const auto is_value = [](const sim::DiskHarm& harm) {
    return harm.path.starts_with("wal/kept-");
  };
  return nemesis_->may_fail(node) || !std::ranges::all_of(disk.harms(), is_value) ||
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
