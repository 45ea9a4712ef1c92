// What a scenario tells its storm (storm.h).
#pragma once

#include <functional>
#include <optional>
#include <string>

#include "scenarios/base/faults/fault_plan.h"
#include "scenarios/base/scenario.h"
#include "scenarios/node/workloads/operator.h"
#include "scenarios/node/workloads/transaction_workload.h"

namespace keelson::scenarios {

struct StormOptions {
  std::size_t nodes = 0;   // 0: drawn, mostly 3.
  std::size_t groups = 0;  // 0: drawn, 1 to 3.
  Duration safety_span = std::chrono::seconds(4);
  // After the core is healed it must serve within this.
  Duration liveness_bound = std::chrono::seconds(10);
  FaultProfile profile = {};
  bool leases = true;  // Drawn on in half of the runs.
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
  bool has_old_nodes = true;  // One node in five speaks the previous release's protocol.
  bool keeps_writes = true;   // Otherwise an operator may give up acknowledged ones.
  // It takes the place of drawing a plan. The profile says which faults this cluster must survive.
  std::function<FaultPlan(std::size_t nodes, const FaultProfile& profile)> make_plan = {};
  std::vector<sim::Machine*> clients = {};  // Faults cut these off, as they do the clients of S3.
  TransactionClients transaction_clients = {};  // The parts `cycle` and `appends` have these.
  // For a script that brings its own clients. Nothing is drawn, and no client of S3 objects works.
  std::optional<NodeConfig> own_cluster = {};
  // A user's own clients need not expect the refusals that only a small knob makes likely.
  bool draws_refusals = true;
  // No script and no client changes members, so a group owes all voters that it began with, unless
  // these options have an operator or a planner.
  bool knows_all_orders = false;

  bool changes_members() const { return operations && operations->changes_membership; }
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
  // Otherwise the workload ends, and is checked, before an operator gives up any write.
  bool outlasts_loss = false;
};

struct DrawnCluster {
  NodeConfig config;
  bool is_spread = false;  // Its groups are placed before the clients start.
};

// It also settles what `options` leave to the seed: placement, and whether there is an operator.
DrawnCluster draw_cluster(RunContext& context, StormOptions& options, kv::BatchHook hook);

// Draws other settings for one start of one node. `options.adjust` keeps the last word.
void redraw_settings(sim::ChoiceStream& chance, const StormOptions& options, NodeConfig& config);

// Draws the version of the peer protocol with which the node at this position starts again.
std::uint32_t draw_version(sim::Choices& choices, std::size_t node);

FaultPlan draw_storm_plan(sim::Choices& choices, const StormOptions& options,
                          const NodeConfig& config, std::size_t nodes);

}  // namespace keelson::scenarios
