// How a node finds its cluster, and notices that it is in the wrong one.
// Tested by tests/core/node/founding_test.cc and the scenario bootstrap_again.
#include <fmt/format.h>

#include <algorithm>
#include <set>

#include "core/node/cluster_shape.h"
#include "core/node/node.h"
#include "core/placement/group_file.h"

namespace keelson {

// Whatever the data directory says about the number of groups counts before --groups.
Result<void> Node::count_groups(const Shape& stored) {
  const std::vector<placement::NewGroup>& added = group_file_->groups();
  const auto& logs = wal_->recovered();
  const std::uint64_t in_log = logs.empty() ? 0 : logs.rbegin()->first.value + 1;
  if (!added.empty()) {
    config_.group_count = added.front().id.value;
  } else if (stored.groups != 0) {
    config_.group_count = stored.groups;
  } else {
    config_.group_count = std::max<std::uint64_t>(config_.group_count, in_log);
  }
  if (in_log <= config_.group_count + added.size()) return {};
  return Error{
      ErrorCode::corrupt,
      fmt::format("the data directory has a log of g{}, which its file GROUPS lacks", in_log - 1)};
}

void Node::adopt_shape() {
  const Shape& shape = shape_->shape();
  if (shape.groups != 0 && group_file_->groups().empty()) config_.group_count = shape.groups;
  config_.peers.insert(shape.addresses.begin(), shape.addresses.end());
  env_.log.event("node", fmt::format("groups at the bootstrap: {}; known nodes: {}",
                                     config_.group_count, config_.peers.size()));
}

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
  const auto soon = [this] { return Deadline::in(env_.clock, config_.start_timeout); };
  // The shape is stored first, so that no restart finds the cluster without it.
  for (bool has_shape = false; !has_shape;) {
    auto founders = founding_->agree(others, config_.bootstrap, {config_.bootstrap_wait, heard});
    if (!founders) return false;
    const ClusterIdentity its_identity = storage::identity_of_cluster(*founders);
    if (founding_->informants().empty()) {
      TRY(shape_->create(its_identity, soon()));
      has_shape = true;
    } else {
      TRY(has_shape, shape_->learn(its_identity, founding_->informants(), soon()));
    }
    if (has_shape) identity_.founders = *std::move(founders);
  }
  TRY(storage::write_identity(env_.disk, identity_, soon()));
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
