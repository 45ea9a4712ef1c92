// HealedCore: the nodes that must serve once the faults are over, and what they owe.
#pragma once

#include <cstddef>
#include <vector>

#include "scenarios/base/faults/nemesis.h"
#include "scenarios/base/scenario.h"
#include "scenarios/node/cluster/cluster.h"
#include "scenarios/node/storms/course/cluster_oracles.h"

namespace keelson::scenarios {

// Every node of a healed cluster owes its clients this, whichever groups it belongs to.
struct ServiceDemand {
  std::size_t node = 0;    // Counts from 1.
  std::size_t groups = 0;  // The cluster has this many.
  Duration bound = {};
  Bytes admin_token = {};
  bool takes_backup = false;
};

// Demands that the node answers admin requests about every group, reads a key of every shard, and
// is ready. Each has the bound, and may be repeated within it. `client` is an idle machine. Returns
// false if the run has failed.
bool demand_service(RunContext& context, Cluster& cluster, sim::Machine& client,
                    const ServiceDemand& demand);

// Its demands run the world. Those that return a bool return false if the run has failed.
class HealedCore {
 public:
  // The arguments outlive this object. At first the core has all nodes.
  HealedCore(RunContext& context, Cluster& cluster, ClusterOracles& oracles,
             const NodeConfig& config, const StormOptions& options);

  // The positions count from 0.
  const std::vector<std::size_t>& nodes() const { return core_; }
  void set_nodes(std::vector<std::size_t> nodes) { core_ = std::move(nodes); }
  void keep_all_nodes() { keeps_all_nodes_ = true; }
  // Ends the faults. A minority may stay dead.
  void heal(Nemesis& nemesis);

  bool demand_leader();
  bool demand_settled_shards(ShardOperator& mover);
  // Each group is as strong again as the orders of the run have left it.
  bool demand_voters();
  // Every node serves every group, and the replicas are equal.
  bool demand_whole_service();
  void demand_undisturbed_leader(Nemesis& nemesis);
  void stop_orderly();
  bool has_converged();

 private:
  bool core_serves(Env& env);
  std::string find_missing_vote(GroupId group) const;
  void compare_contents();

  RunContext& context_;
  Cluster& cluster_;
  ClusterOracles& oracles_;
  const NodeConfig& config_;
  const StormOptions& options_;
  sim::ChoiceStream& chance_ = context_.choices.stream("storm/knobs");
  sim::Machine& judge_ = context_.world.add_machine("judge");
  std::vector<std::size_t> core_;
  bool keeps_all_nodes_ = false;
};

}  // namespace keelson::scenarios
