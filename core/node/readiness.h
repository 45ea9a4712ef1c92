// Readiness: decides what /healthz/ready says. The probe has two readers.
//
// An orchestrator stops the next machine as soon as this one is ready. So the machine must have the
// data and the votes that its groups count on. Only the leaders know that: a node that has lost its
// disk does not even know its groups. The node therefore asks them regularly.
//
// A balancer sends clients only to ready machines. So a group without a leader is left out of the
// decision, as long as some group with keys has one.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "core/coordinator/coordinator.h"
#include "core/node/node_config.h"
#include "core/runtime/task_group.h"
#include "core/transport/transport.h"

namespace keelson {

// The leader of a group says this about the node that asks.
struct Standing {
  GroupId group;
  raft::Term term = {};
  raft::LogIndex commit_index = {};
  raft::LogIndex configuration = {};  // The index of the committed configuration.
  bool is_member = false;
  bool is_voter = false;
  bool lacks_vote = false;  // It was a voter, has lost its disk, and does not vote again yet.
};

class Readiness {
 public:
  // The references outlive this object. A call of `peers` reaches serve() on the other node.
  Readiness(Env& env, const NodeConfig& config, Incarnation incarnation, raft::RaftNode& raft,
            kv::Coordinator& coordinator, const raft::Transport& transport, kv::PeerCaller& peers);

  void start();
  void stop() { fibers_.stop(); }
  void renew_incarnation(Incarnation incarnation) { incarnation_ = incarnation; }
  // `count` returns the number of groups by the planner's records. It may suspend.
  void count_planned_groups_with(std::function<std::size_t()> count) {
    count_planned_groups_ = std::move(count);
  }

  // Both are local. A machine is ready if this node is, and no sibling lacks data or a vote.
  bool is_node_ready() const;
  bool is_machine_ready() const;

  // Suspends.
  Bytes serve(NodeId from, BytesView request) const;

 private:
  struct Group {
    bool is_confirmed = false;  // A leader has said that nothing is missing, or all has come since.
    std::optional<raft::LogIndex> due = {};  // The leader had committed this at `due_since`.
    Instant due_since = {};
    Instant led_at = {};  // When the group was last known to have a leader.
  };

  std::optional<NodeId> reachable_leader(GroupId id) const;
  bool has_caught_up(GroupId id, const Group& group) const;
  bool lacks_something(GroupId id, const Group& group) const;
  bool is_whole() const;
  std::vector<NodeId> siblings() const;

  void track_groups(std::uint64_t count, bool are_new);
  std::map<NodeId, std::vector<GroupId>> questions();
  void ask(NodeId node, const std::vector<GroupId>& groups);
  void take(const Standing& standing);
  Standing standing_of(NodeId node, Incarnation incarnation, GroupId id) const;

  Env& env_;
  const NodeConfig& config_;
  Incarnation incarnation_;
  raft::RaftNode& raft_;
  kv::Coordinator& coordinator_;
  kv::PeerCaller& peers_;
  const Duration patience_;  // A longer lag is no hiccup, and a longer silence is no election.

  std::function<std::size_t()> count_planned_groups_;
  std::map<GroupId, Group> groups_;
  bool knows_all_groups_ = false;
  std::map<NodeId, bool> is_sibling_whole_;
  bool was_ready_ = false;
  std::size_t round_ = 0;
  TaskGroup fibers_;
};

}  // namespace keelson
