// HealedCore: the nodes that must serve once the faults are over, and what they owe.
#pragma once

#include <vector>

#include "scenarios/faults/nemesis.h"
#include "scenarios/node/storms/course/cluster_oracles.h"

namespace keelson::scenarios {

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
  // Every node serves every group, and the replicas are equal.
  bool demand_whole_service();
  void demand_undisturbed_leader(Nemesis& nemesis);
  void stop_orderly();
  bool has_converged();

 private:
  bool core_serves(Env& env);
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
