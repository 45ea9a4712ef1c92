#include "scenarios/node/workloads/operator_calls.h"

#include <algorithm>
#include <memory>
#include <optional>

#include "core/placement/placement.h"
#include "scenarios/node/cluster/cluster.h"

namespace keelson::scenarios {

namespace {

Duration limit_of_operator(Cluster& cluster) {
  constexpr Duration kUsual = std::chrono::seconds(20);
  for (std::size_t number = 1; number <= cluster.size(); ++number) {
    if (Node* const node = cluster.node(number))
      return stretched(kUsual, node->config().election_timeout);
  }
  return kUsual;
}

}  // namespace

bool achieve_in_node(RunContext& context, Cluster& cluster, std::size_t number, const char* what,
                     const NodeWork& work, GroupId group) {
  const sim::TrueTime limit = context.world.now() + limit_of_operator(cluster);
  for (std::size_t turn = 0; context.world.now() < limit && !context.report.failed(); ++turn) {
    const auto outcome = std::make_shared<std::optional<bool>>();
    const auto client = [outcome, work](Env& env, Node& node) {
      *outcome = work(node, Deadline::in(env.clock, std::chrono::seconds(1)));
    };
    const std::size_t asked = number == kAnyNode  ? 1 + turn % cluster.size()
                              : number == kLeader ? cluster.leader_of(group).value_or(0)
                                                  : number;
    if (asked != 0 && cluster.spawn_client(asked, client)) {
      const auto is_over = [&] { return outcome->has_value() || cluster.node(asked) == nullptr; };
      (void)context.run_until(is_over, limit);
    }
    if (*outcome == true) return true;
    context.run_for(std::chrono::milliseconds(5));
  }
  context.fail("liveness", what);
  return false;
}

namespace {

const raft::Configuration* members_at_leader(Cluster& cluster, GroupId group) {
  for (std::size_t number = 1; number <= cluster.size(); ++number) {
    Node* const node = cluster.node(number);
    if (node == nullptr || !node->coordinator().client().leads(group)) continue;
    return &node->raft().core(group).committed_configuration();
  }
  return nullptr;
}

bool are_groups_spread(Cluster& cluster, Node& node) {
  const kv::ShardMap& map = node.coordinator().shards();
  if (map.move() || std::ranges::count(map.shards(), GroupId(0), &kv::Shard::group) > 0) {
    return false;
  }
  bool lacks_sibling = node.config().cores > 1;
  for (GroupId group(1); group.value < node.config().group_count; group = group.next()) {
    const raft::Configuration* const members = members_at_leader(cluster, group);
    if (members == nullptr || members->voters_count() != 3) return false;
    for (const NodeId id : members->nodes()) {
      if (core_of(id) > 0 && members->is_voter(id)) lacks_sibling = false;
    }
  }
  return !lacks_sibling;
}

}  // namespace

bool turn_placement_on(RunContext& context, Cluster& cluster) {
  const placement::Configure on{.is_on = true, .lost_after_ms = 1000, .groups_per_machine = 0};
  const auto order = [on](Node& node, Deadline deadline) {
    return node.placement().change(on, deadline).has_value();
  };
  return achieve_in_node(context, cluster, 1, "a healthy cluster did not turn placement on", order);
}

bool spread_groups(RunContext& context, Cluster& cluster) {
  if (!turn_placement_on(context, cluster)) return false;
  const auto are_spread = [&cluster](Node& node, Deadline) {
    return are_groups_spread(cluster, node);
  };
  context.report.reached(cluster.first_nodes() < cluster.size() ? "shape: two cores"
                                                                : "shape: placement");
  return achieve_in_node(context, cluster, 1, "a healthy cluster did not spread its groups",
                         are_spread);
}

}  // namespace keelson::scenarios
