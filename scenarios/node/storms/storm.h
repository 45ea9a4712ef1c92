// Storm: a cluster of production nodes, clients, every oracle, and a nemesis, in two phases. First
// safety under any fault; then a majority core is healed for good and must make progress in a
// bounded time. The cluster scenarios are storms that differ in their options, and
// parts/draft.h lets a seed draw those.
//
// One run in five gives the cluster another shape than the options say: more groups, five machines
// with placement, or three with two cores each. See draw_reshaping() for the exceptions.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <vector>

#include "scenarios/faults/fault_plan.h"
#include "scenarios/faults/nemesis.h"
#include "scenarios/node/cluster/batch_holds.h"
#include "scenarios/node/cluster/cluster.h"
#include "scenarios/node/cluster/cluster_narrator.h"
#include "scenarios/node/model/model_check.h"
#include "scenarios/node/oracles/lease_checks.h"
#include "scenarios/node/oracles/log_tap.h"
#include "scenarios/node/oracles/probe_claim.h"
#include "scenarios/node/oracles/raft_checks.h"
#include "scenarios/node/oracles/shard_checks.h"
#include "scenarios/node/oracles/stamp_check.h"
#include "scenarios/node/oracles/turn_check.h"
#include "scenarios/node/oracles/wire_tap.h"
#include "scenarios/node/storms/episode.h"
#include "scenarios/node/workloads/operator.h"
#include "scenarios/node/workloads/probe_workload.h"
#include "scenarios/node/workloads/s3_workload.h"
#include "scenarios/node/workloads/shard_operator.h"
#include "scenarios/node/workloads/workload.h"
#include "scenarios/stage/scenario.h"

namespace keelson::scenarios {

struct StormOptions {
  std::size_t nodes = 0;   // 0: drawn, mostly 3.
  std::size_t groups = 0;  // 0: drawn, 1 to 3.
  Duration safety_span = std::chrono::seconds(4);
  // After the core is healed it must serve within this.
  Duration liveness_bound = std::chrono::seconds(10);
  FaultProfile profile = {};
  bool leases = true;      // Drawn on in half of the runs.
  // Clocks may stand still and run apart further than a lease allows for. Reads under a lease are
  // not linearizable then, so the objects are only written.
  bool broken_clocks = false;
  // Of the leaders of the default group, the clock of this share stops, while it is isolated, soon
  // after it was first heard.
  std::uint32_t stop_clocks_per_thousand = 0;
  // An operator who changes the membership and transfers leadership, in this share of the runs,
  // with nodes that may join. What is durable is not harmed in such a run: how much harm a cluster
  // survives is another question while its majorities change.
  std::optional<OperatorOptions> operations = {};
  std::uint32_t operations_per_thousand = 1000;
  std::size_t joiners = 0;
  // Shards are split and moved, in this share of the runs.
  std::optional<ShardOperatorOptions> shards = {};
  std::uint32_t shards_per_thousand = 1000;
  // Nodes are upgraded and downgraded at each restart, not only of one version or another for good.
  bool versions_change = false;
  bool probes = true;
  Duration probe_interval = std::chrono::milliseconds(100);
  std::size_t s3_clients = 2;
  Duration s3_interval = std::chrono::milliseconds(60);
  std::size_t s3_keys_a_bucket = 0;  // 0: as many as clients.
  std::size_t s3_value_bytes_most = 200;
  bool s3_only_writes = false;
  // Instead of drawing a plan; for properties and for scenarios with a script.
  std::optional<FaultPlan> plan = {};
  std::function<void(NodeConfig&)> adjust = {};  // The last word on the nodes' configuration.
  // Hears of each entry that a node applies.
  std::function<void(GroupId, const raft::Entry&)> on_applied = {};
  // Hears of each node that starts a group which the cluster has created.
  std::function<void(GroupId, const raft::Configuration&)> on_founded = {};
  // The cluster places its groups by itself, so each group has its own members.
  bool places_groups = false;
  std::optional<std::size_t> dies_after_storm = {};  // A node's position; for places_groups.
  bool model_sees_probes = true;  // Otherwise only ProbeClaim checks what the clients are told.
  bool has_model = true;          // Otherwise the model does not see the replicas either.
  enum class Spread { drawn, none, placement, two_cores };
  Spread spread = Spread::drawn;
  bool has_old_nodes = true;  // One node in five speaks only the oldest version.
  bool keeps_writes = true;   // Otherwise an operator may give up acknowledged ones.
  // It takes the place of drawing a plan. The profile says which faults this cluster must survive.
  std::function<FaultPlan(std::size_t nodes, const FaultProfile& profile)> make_plan = {};
};

// More clients than those of S3 objects, and how to say that they got nowhere.
struct StagedStorm {
  StormOptions storm;
  std::string protocol;   // For failures: "dynamodb".
  std::string no_set_up;  // "a healthy cluster made no table"
  std::string no_end;     // "no item was read"
};

// This holds the time limit of a workload, and the messages for one that makes no progress.
struct WorkloadDemands {
  std::string protocol;
  std::string no_set_up;
  std::string no_end;
  Duration bound = std::chrono::seconds(20);
};

class Storm : public ApplyObserver {
 public:
  Storm(RunContext& context, StormOptions options);
  // Ends every process.
  ~Storm() override;

  // All of it. What is wrong is in the report.
  void run() { run(nullptr, {}); }
  // The same with a workload, which creates what it needs while the cluster is healthy, works while
  // the storm rages, and looks at everything once the cluster serves again. It may be null.
  void run(Workload* workload, const StagedStorm& words);

  // run() has these, too. REQUIRES: it has not begun, and `observer` outlives the nodes' processes.
  void add(std::unique_ptr<Workload> workload, WorkloadDemands demands);
  void add(std::unique_ptr<Episode> episode) { episodes_.push_back(std::move(episode)); }
  void add_observer(ApplyObserver& observer) { observers_.push_back(&observer); }

  // --- for episodes ---

  // Ends all faults for now, and waits until the founders run. False if the run has failed.
  // REQUIRES: the plan freezes no clock, because nothing thaws one early.
  bool calm_down();
  // Random faults strike again, for at least this long.
  void rage_on(Duration span);
  void let_clients_rest(bool do_rest);
  bool is_raging() const { return has_begun_ && !nemesis_->is_over() && !nemesis_->is_held(); }
  // A recovery or a restore will begin new logs. The model goes on, but the oracles that follow one
  // log from its first entry end here, and so do the probes.
  void end_epoch();
  // This node's disk is damaged beyond the fault budget. It may end, and keeps its disk.
  void excuse_ends_of(std::size_t node) { damaged_.insert(node); }
  // Returns a function that puts the node's disk back to this moment, and tells the oracles.
  // REQUIRES: the node is down at that call, and every peer has seen a later state of `directory`.
  std::function<void()> take_image(std::size_t node, Incarnation directory);
  // The healing leaves no node dead.
  void keep_all_nodes() { keeps_all_nodes_ = true; }

  const StormOptions& options() const { return options_; }
  // Returns the positions of the nodes that must serve after the healing.
  const std::vector<std::size_t>& core() const { return core_; }
  ProbeWorkload& probes() { return *probes_; }
  // These two may be null.
  Operator* member_operator() { return operator_.get(); }
  ShardOperator* shard_operator() { return shard_operator_.get(); }

  // --- its phases, for scenarios that do more ---

  // Starts the cluster and the clients, and waits until it serves. False if it does not.
  bool set_up();
  void rage();
  void heal();
  // Every group gets the membership of the default group, whose voters are the core then. False if
  // that takes too long.
  bool settle_membership();
  // Demands progress of the healed core. REQUIRES: heal() was called.
  void demand_progress();
  void stop_orderly();
  void check();

  // Whether the nodes of the core have applied the same entries in every group.
  bool core_has_converged();

  Cluster& cluster() { return *cluster_; }
  Nemesis& nemesis() { return *nemesis_; }
  const BatchHolds& holds() const { return holds_; }
  RunContext& context() { return context_; }
  const NodeConfig& config() const { return config_; }
  // Counts the groups that the cluster has created, too.
  std::size_t group_count() const { return group_count_; }
  ProbeClaim& claim() { return claim_; }
  // Position (from 0) of who was last seen to become leader of the default group.
  std::optional<std::size_t> latest_leader() const;

 private:
  // How the cluster of this run differs from the one that the options describe.
  enum class Reshaping { none, more_groups, placement, two_cores };
  struct Clients {
    Workload& workload;
    WorkloadDemands demands;
    std::unique_ptr<Workload> owned = {};
  };

  void on_applied(const sim::Machine& machine, GroupId group, const raft::Entry& entry) override;
  void on_installed(const sim::Machine& machine, GroupId group,
                    const raft::StateLabel& label) override;
  void on_founded(const sim::Machine& machine, GroupId group,
                  const raft::Configuration& founders) override;
  void on_removed(const sim::Machine& machine, GroupId group) override;
  void on_row(const sim::Machine& machine) override {
    turn_check_.on_row(machine.index(), context_.world.now());
  }
  void on_state(const sim::Machine& machine, GroupId group, raft::LogIndex index,
                std::uint64_t digest) override;
  bool start_workloads();
  bool finish_workloads();
  bool demand_of(const Clients& clients, const std::string& what,
                 const std::function<bool()>& condition);
  bool tell_episodes(void (Episode::*step)());
  void draw_operations();
  Reshaping draw_reshaping();
  bool is_spread() const { return reshaping_ >= Reshaping::placement; }
  bool members_change() const { return operator_ && options_.operations->changes_membership; }
  void add_shard_operator(const S3WorkloadOptions& s3_options);
  void demand_settled_shards();
  NodeConfig draw_config();
  void draw_version(std::size_t node);
  FaultPlan draw_plan();
  void add_oracles();
  NemesisTargets nemesis_targets();
  bool node_ended(std::size_t node, sim::EndReason reason, const std::string& why);
  bool is_whole(std::size_t node);
  bool belongs_to(GroupId group, std::size_t node) const;
  bool has_state(std::size_t node);
  bool is_admitted(std::size_t node);
  void demand_undisturbed_leader();
  void compare_contents();
  void check_no_false_rollback();
  bool core_serves(Env& env);
  void watch_for_leaders();
  void stop_clock_of_leader(std::size_t leader);

  RunContext& context_;
  StormOptions options_;
  sim::ChoiceStream& chance_;
  const Reshaping reshaping_ = draw_reshaping();
  BatchHolds holds_{context_.world};
  NodeConfig config_;
  std::size_t group_count_ = config_.group_count;
  RaftChecks raft_checks_;
  ProbeClaim claim_;
  StampCheck stamp_check_;
  ShardChecks shard_checks_;
  std::optional<StaleProbes> stale_probes_;
  TurnCheck turn_check_{context_.report, config_.state_slice_rows};
  std::unique_ptr<WireTap> wire_tap_;
  std::vector<std::unique_ptr<LogTap>> log_taps_;
  std::unique_ptr<Cluster> cluster_;
  std::unique_ptr<ModelCheck> model_;
  std::unique_ptr<LeaseChecks> lease_checks_;  // Null without leases, or with broken clocks.
  std::unique_ptr<Nemesis> nemesis_;
  std::unique_ptr<ProbeWorkload> probes_;
  std::unique_ptr<S3Workload> s3_;
  std::unique_ptr<Operator> operator_;  // Null without operations.
  std::unique_ptr<ShardOperator> shard_operator_;  // Null if shards stay where they are.
  sim::Machine* judge_ = nullptr;     // A client machine of the liveness phase.
  // The latest configuration of each group that was applied, and by how many nodes.
  struct Committed {
    raft::LogIndex index;
    raft::Configuration configuration;
  };
  std::map<GroupId, Committed> configurations_;
  std::vector<bool> was_wiped_;  // By node: it must be admitted anew, with its new disk.
  std::size_t reigns_seen_ = 0;
  sim::TrueTime rage_ends_;
  std::vector<std::size_t> core_;     // Positions of the nodes that are healed.
  std::set<std::size_t> damaged_;
  std::set<std::size_t> rolled_back_;
  bool keeps_all_nodes_ = false;
  bool has_begun_ = false;
  bool is_first_epoch_ = true;
  std::vector<Clients> clients_;
  std::vector<std::unique_ptr<Episode>> episodes_;
  std::vector<ApplyObserver*> observers_;
};

// A storm with these options, from its set-up to its checks: what most scenarios are.
void run_storm(RunContext& context, StormOptions options);

}  // namespace keelson::scenarios
