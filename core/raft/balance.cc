// Spreads the leaders of a node's groups over the nodes that could lead them: each leader looks at
// the groups that have the same voters, and hands one over when another node leads fewer by two or
// more. It does so seldom, because every handover pauses its group. The first group stays where it
// is: probes and load balancers follow it.
// Tested by tests/core/node/balance_test.cc.
#include <algorithm>

#include "core/raft/raft_node.h"
#include "core/raft/raft_node_state.h"

namespace keelson::raft {

namespace {

bool have_same_voters(const Configuration& a, const Configuration& b) {
  return a.voters_count() == b.voters_count() &&
         std::all_of(a.members.begin(), a.members.end(), [&b](const auto& member) {
           return member.second.is_voter == b.is_voter(member.first);
         });
}

}  // namespace

void RaftNode::balance_loop() {
  while (true) {
    env_.scheduler.sleep_for(options_.balance_interval);
    if (balance_paused_until_ && env_.clock.now() < *balance_paused_until_) continue;
    const auto handover = handover_that_balances();
    if (!handover) continue;
    const Deadline deadline = Deadline::in(env_.clock, options_.balance_interval);
    if (transfer_leadership(handover->group, handover->target, deadline)) {
      SOMETIMES(env_.marks, "raft: a leader handed over to a node that led less");
    }
  }
}

// Counts only the groups that have the same voters. All of those see the same leads, so they do not
// hand one back and forth.
std::map<NodeId, std::size_t> RaftNode::groups_led(const Configuration& like) const {
  std::map<NodeId, std::size_t> led;
  for (const auto& [id, group] : groups_) {
    const auto leader = group->core.leader();
    if (leader && have_same_voters(group->core.configuration(), like)) ++led[*leader];
  }
  return led;
}

std::optional<RaftNode::Handover> RaftNode::handover_that_balances() const {
  for (const auto& [id, group] : groups_) {
    if (id == groups_.begin()->first || group->core.role() != Role::leader) continue;
    const Configuration& configuration = group->core.configuration();
    if (configuration.is_joint() || group->core.is_transferring()) continue;
    std::map<NodeId, std::size_t> led = groups_led(configuration);
    std::optional<NodeId> least;
    for (const auto& [node, member] : configuration.members) {
      const bool may_lead = member.is_voter && node != group->options.id &&
                            sender_.version_of(node) && has_caught_up(*group, node) &&
                            would_keep_lead(id, node);
      if (may_lead && (!least || led[node] < led[*least])) least = node;
    }
    if (least && led[group->options.id] >= led[*least] + 2) return Handover{id, *least};
  }
  return std::nullopt;
}

}  // namespace keelson::raft
