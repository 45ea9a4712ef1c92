// Storm: a cluster of production nodes, clients, every oracle, and a nemesis, in two phases. First
// safety under any fault; then a majority core is healed for good and must make progress in a
// bounded time. The cluster scenarios are storms that differ in their options, and
// parts/draft.h lets a seed draw those.
//
// One run in five gives the cluster another shape than the options say: more groups, five machines
// with placement, or three with two cores each. course/storm_options.cc has the exceptions.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <vector>

#include "core/raft/types.h"
#include "scenarios/base/faults/fault_plan.h"
#include "scenarios/base/faults/nemesis.h"
#include "scenarios/base/scenario.h"
#include "scenarios/node/cluster/batch_holds.h"
#include "scenarios/node/cluster/cluster.h"
#include "scenarios/node/cluster/cluster_narrator.h"
#include "scenarios/node/storms/course/apply_broadcast.h"
#include "scenarios/node/storms/course/cluster_oracles.h"
#include "scenarios/node/storms/course/episode.h"
#include "scenarios/node/storms/course/healed_core.h"
#include "scenarios/node/storms/course/storm_options.h"
#include "scenarios/node/storms/course/workload_set.h"
#include "scenarios/node/workloads/operator.h"
#include "scenarios/node/workloads/probe_workload.h"
#include "scenarios/node/workloads/s3_workload.h"
#include "scenarios/node/workloads/workload.h"

namespace keelson::scenarios {

class Storm : public ApplyBroadcast {
 public:
  Storm(RunContext& context, StormOptions options);
  // Ends every process.
  ~Storm() override;

  // All of it. What is wrong is in the report.
  void run() { run(nullptr, {}); }
  // The same with a workload, which creates what it needs while the cluster is healthy, works while
  // the storm rages, and looks at everything once the cluster serves again. It may be null.
  void run(Workload* workload, const StagedStorm& words);

  // run() has these, too. REQUIRES: it has not begun.
  void add(std::unique_ptr<Workload> workload, WorkloadDemands demands);
  void add(std::unique_ptr<Episode> episode) { episodes_.push_back(std::move(episode)); }

  // Clients will pause if the run has very many events. REQUIRES: the faults have not begun.
  void limit_work() { limits_work_ = true; }

  // --- for episodes ---

  // Ends all faults for now, and waits until the founders run. False if the run has failed.
  // REQUIRES: the plan freezes no clock, because nothing thaws one early.
  bool calm_down();
  // Random faults strike again, for at least this long.
  void rage_on(Duration span);
  // The healing comes no sooner than after this span, but no further faults are planned for it.
  void prolong(Duration span);
  void let_clients_rest(bool do_rest);
  bool is_raging() const {
    return rage_ends_ != sim::TrueTime() && !nemesis_->is_over() && !nemesis_->is_held();
  }
  // The part `stalls` goes on for this span, although the storm is calm. Zero ends that.
  void let_fibers_stall(Duration span) { stalls_end_ = context_.world.now() + span; }
  bool may_fibers_stall() const { return is_raging() || context_.world.now() < stalls_end_; }
  // Checks all that clients were told so far, and ends the workloads that need every write to stay.
  // Returns false if the run has failed. REQUIRES: the storm is calm.
  bool prepare_for_loss();
  // A restore will begin new logs. Their oracles wait for a node with another cluster id, and the
  // probes until they are started again. A recovery needs no such call.
  void end_epoch();
  // This node's disk is damaged beyond the fault budget. It may end, and keeps its disk.
  void excuse_ends_of(std::size_t node) { damaged_.insert(node); }
  // Returns a function that puts the node's disk back to this moment, and tells the oracles.
  // REQUIRES: the node is down at that call, and every peer has seen a later state of `directory`.
  std::function<void()> take_image(std::size_t node, Incarnation directory) {
    return oracles_.take_image(node, directory);
  }
  // The healing leaves no node dead.
  void keep_all_nodes() { core_.keep_all_nodes(); }

  const StormOptions& options() const { return options_; }
  // Returns the positions of the nodes that must serve after the healing.
  const std::vector<std::size_t>& core() const { return core_.nodes(); }
  HealedCore& healed_core() { return core_; }
  const ClusterOracles& oracles() const { return oracles_; }
  ClusterOracles& oracles() { return oracles_; }
  ProbeWorkload& probes() { return *probes_; }
  Victims& victims() { return victims_; }
  // These two may be null.
  Operator* member_operator() { return operator_.get(); }
  ShardOperator* shard_operator() { return shard_operator_.get(); }

  // --- its phases, for scenarios that do more ---

  // run() is begin(), rage() and finish(). The first is set_up() with the workloads and episodes.
  bool begin();
  // Heals the cluster unless heal() has, demands progress, stops the nodes and checks everything.
  void finish();
  // Starts the cluster and the clients, and waits until it serves. False if it does not.
  bool set_up();
  void rage();
  void heal();
  // Every group gets the membership of the default group, whose voters are the core then. False if
  // that takes too long.
  bool settle_membership();
  // Demands progress of the healed core. REQUIRES: heal() was called.
  void demand_progress();
  void stop_orderly() { core_.stop_orderly(); }
  void check();
  // Adds the cluster's last refusal to a failure of progress. Call it once, after the run.
  void explain_lack_of_progress();

  // Whether the nodes of the core have applied the same entries in every group.
  bool core_has_converged() { return core_.has_converged(); }

  Cluster& cluster() { return cluster_; }
  Nemesis& nemesis() { return *nemesis_; }
  const BatchHolds& holds() const { return holds_; }
  RunContext& context() { return context_; }
  const NodeConfig& config() const { return drawn_.config; }
  // Counts the groups that the cluster has created, too.
  std::size_t group_count() const { return oracles_.group_count(); }
  ProbeClaim& claim() { return oracles_.claim(); }
  // Position (from 0) of who was last seen to become leader of the default group.
  std::optional<std::size_t> latest_leader() const { return oracles_.latest_leader(); }

 private:
  bool tell_episodes(void (Episode::*step)());
  bool play_episodes();
  void add_object_clients();
  void add_shard_operator(const S3WorkloadOptions& s3_options);
  void before_batch(Scheduler& scheduler, const kv::Batch& batch);
  FaultPlan draw_plan();
  NemesisTargets nemesis_targets();
  bool may_end(std::size_t node);
  bool node_ended(std::size_t node, sim::EndReason reason, const std::string& why);
  void on_applied(const sim::Machine& machine, GroupId group, const raft::Entry& entry) override;
  void on_starting(const sim::Machine& machine, const NodeConfig& config) override;
  void watch_work();
  void set_clients_pausing(bool do_pause);
  void wake_clients();
  void watch_snapshots(std::uint64_t steps_seen, Duration busy_for);
  void watch_for_leaders(std::size_t reigns_seen);
  void stop_clock_of_leader(std::size_t leader);

  RunContext& context_;
  StormOptions options_;
  BatchHolds holds_{context_.world};
  Victims victims_{context_.choices, context_.report};
  const DrawnCluster drawn_;
  Cluster cluster_{context_.world, drawn_.config, this, options_.joiners};
  ClusterOracles oracles_{context_, cluster_, drawn_.config, options_};
  HealedCore core_{context_, cluster_, oracles_, drawn_.config, options_};
  std::unique_ptr<Nemesis> nemesis_;
  std::unique_ptr<ProbeWorkload> probes_;
  std::unique_ptr<S3Workload> s3_;
  std::unique_ptr<Operator> operator_;  // Null without operations.
  std::unique_ptr<ShardOperator> shard_operator_;  // Null if shards stay where they are.
  WorkloadSet workloads_{context_};
  std::vector<std::unique_ptr<Episode>> episodes_;
  sim::TrueTime rage_began_;
  sim::TrueTime rage_ends_;  // It is 0 until the faults begin.
  sim::TrueTime stalls_end_;
  bool is_healed_ = false;
  bool limits_work_ = false;
  bool do_clients_rest_ = false;   // An episode has asked for it.
  bool do_clients_pause_ = false;  // The run has too many events.
  sim::TrueTime pace_lasts_until_;
  std::set<std::size_t> damaged_;
  std::map<std::size_t, sim::TrueTime> started_;  // It has the latest start of each node.
};

// A storm with these options, from its set-up to its checks: what most scenarios are.
void run_storm(RunContext& context, StormOptions options);

}  // namespace keelson::scenarios
