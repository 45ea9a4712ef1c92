// How a node finds its cluster, and notices that it is in the wrong one.
// Tested by tests/core/node/founding_test.cc and the scenario bootstrap_again.
#include <set>

#include "core/node/node.h"

namespace keelson {

// False when the node was asked to stop while it waited.
Result<bool> Node::found() {
  if (!identity_.founders.empty()) return true;
  std::vector<NodeId> others;
  for (const auto& [id, address] : config_.peers) {
    if (id != config_.node_id) others.push_back(id);
  }
  const auto heard = [this] {
    std::vector<NodeId> members;
    for (const auto& [id, its_cluster] : transport_->clusters_heard()) members.push_back(id);
    return members;
  };
  auto founders = founding_->agree(others, config_.bootstrap, {config_.bootstrap_wait, heard});
  if (!founders) return false;
  identity_.founders = *std::move(founders);
  TRY(storage::write_identity(env_.disk, identity_,
                              Deadline::in(env_.clock, config_.start_timeout)));
  founding_->set_founders(identity_.founders);
  transport_->enter_cluster(cluster());
  return true;
}

void Node::on_foreign_peer() {
  std::set<NodeId> nodes;
  for (const auto& [id, address] : config_.peers) nodes.insert(id);
  if (raft_ != nullptr) {
    for (const NodeId id : raft_->core(GroupId(0)).configuration().nodes()) nodes.insert(id);
  }
  std::map<NodeId, ClusterIdentity> foreign = transport_->foreign_peers();
  // This node may have bootstrapped a second cluster while the members of the first were cut off.
  // Its configuration does not name them, so the nodes that call count, too.
  for (const auto& [id, its_cluster] : transport_->clusters_heard()) {
    if (!config_.bootstrap || its_cluster == cluster()) continue;
    if (nodes.insert(id).second) foreign.emplace(id, its_cluster);
  }
  const auto other = cluster_of_most(nodes, foreign);
  if (!other || reason_to_stop_) return;
  reason_to_stop_ = directory_is_foreign(config_.cluster_id, cluster(), *other);
  env_.stop_requested.set();
}

}  // namespace keelson
