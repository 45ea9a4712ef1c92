// What the admin listener tells about the cluster, as this node sees it. The node implements it.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "core/base/cluster_identity.h"
#include "core/kv/shard_map.h"
#include "core/raft/types.h"

namespace keelson::admin {

struct MemberStatus {
  NodeId id;
  std::string role;  // "voter", "learner", or "leaving": it votes until the joint phase is over.
  raft::LogIndex match_index;     // Known to the leader only; 0 elsewhere.
  std::string address{};          // Of its raft listener, as far as this node knows.
  Incarnation incarnation{};      // Of its data directory; 0: not known yet.
};

struct GroupStatus {
  GroupId group_id;
  std::optional<NodeId> leader_id;  // Whom this node follows or is; nothing while it knows of none.
  raft::Term term;
  raft::LogIndex commit_index;
  raft::LogIndex applied_index;
  raft::LogIndex last_log_index{};
  raft::LogIndex snapshot_index;      // The log begins after it: what is before is in the state.
  std::uint64_t state_digest = 0;     // Equal on two nodes that have applied the same index.
  raft::LogIndex configuration_index{};  // Of the entry that brought the members; 0: the founders.
  bool is_joint = false;                 // A change is under way: both majorities decide.
  std::vector<MemberStatus> members;  // In the order of their ids.
  bool is_leader = false;             // By its own belief: no quorum was asked.
  bool is_transferring = false;       // This node is handing the lead over.
  bool is_elsewhere = false;          // This node has no replica of the group.
  std::string move_obstacle = {};     // See kv::ShardMover::obstacle().
  std::uint64_t snapshot_bytes = 0;   // This node has this much of a snapshot that is on its way.
};

struct ClusterStatus {
  NodeId node_id;
  std::string cluster_id{};
  std::string version;
  std::vector<GroupStatus> groups;  // In the order of their ids.
  ClusterIdentity cluster = {};     // Tells it from others of its name.
};

// All nodes that belong to a group, but this one.
inline std::vector<NodeId> other_nodes(const ClusterStatus& status) {
  std::set<NodeId> nodes;
  for (const GroupStatus& group : status.groups) {
    for (const MemberStatus& member : group.members) nodes.insert(member.id);
  }
  nodes.erase(status.node_id);
  return {nodes.begin(), nodes.end()};
}

struct ShardsStatus {
  kv::ShardMap map;
  // Of the move under way: "fencing" (transactions in it are brought to their end), "copying" or
  // "dropping" (it is served by its new group); empty when there is none.
  std::string phase;
};

// What is about this node as a whole.
struct NodeStatus {
  std::optional<std::uint64_t> disk_free;  // In bytes; nothing if the disk does not say.
  bool is_disk_low = false;                // Ten times the reserve is left, or less.
  bool is_disk_full = false;               // The node takes no writes.
  bool is_draining = false;
  std::optional<std::uint64_t> disk_size = {};  // In bytes; nothing if nobody knows.
  // When the TLS certificates end that this node shows, in milliseconds since 1970: to clients of
  // its "admin" listener, and to its "peers".
  std::map<std::string, std::int64_t> certificate_ends = {};
  // Peers that this node refuses: their data directories are of these other clusters.
  std::map<NodeId, ClusterIdentity> foreign_peers = {};
  // Where clients reach its listeners: "admin", "s3", "dynamodb", "sqs", and "shared", where all of
  // them are. As URLs without a path.
  std::map<std::string, std::string> listeners = {};
  std::vector<std::string> planner_stalls = {};  // See core/placement/planner.h.
  std::vector<std::string> job_stalls = {};      // See core/aws/job_health.h.
  // The other nodes whose addresses this node has, members or not.
  std::vector<NodeId> known_peers = {};
  std::vector<std::string> damaged_values = {};  // See core/repair/value_repair.h.
  std::string state_damage = {};                 // See core/repair/state_replacement.h.
  std::string key_problem = {};                  // See core/node/key_requirement.h.
  std::vector<std::string> disk_problems = {};   // See core/node/node.h.
  std::optional<std::int64_t> rolled_back_ms = {};  // See core/node/rollback.h.
  std::vector<GroupId> groups_before_rollback = {};
  // These are about the peers, too. See core/node/secret_watch.h.
  std::multimap<NodeId, std::string> secret_problems = {};
  // See core/node/node.h for the rest.
  std::string obstacle_to_resuming = {};
  std::optional<std::int64_t> resumed_from_ms = {};
  std::vector<NodeId> parted_peers = {};
  std::set<NodeId> successors = {};
  std::map<NodeId, std::string> withheld_addresses = {};
  std::set<GroupId> kept_groups = {};
  // See core/date/doubts.h. Only the default group's leader has one.
  std::string date_problem = {};
  std::map<NodeId, std::string> peers_of_other_releases = {};  // See core/transport/transport.h.
};

class ClusterView {
 public:
  virtual ~ClusterView() = default;

  // From local state alone; they never suspend.
  virtual ClusterStatus status() const = 0;
  virtual ShardsStatus shards() const = 0;
  virtual NodeStatus node_status() const = 0;
};

// Returns the other nodes that an answer for the whole cluster must ask or name as silent. A node
// with a new data directory knows no members until a leader has sent it the log, so it asks every
// node that it has heard of.
inline std::vector<NodeId> nodes_to_ask(const ClusterView& view) {
  const ClusterStatus status = view.status();
  std::vector<NodeId> members = other_nodes(status);
  if (status.groups.empty() || !status.groups.front().members.empty()) return members;
  std::set<NodeId> nodes(members.begin(), members.end());
  for (const NodeId peer : view.node_status().known_peers) nodes.insert(peer);
  for (const GroupStatus& group : status.groups) {
    if (group.leader_id) nodes.insert(*group.leader_id);
  }
  nodes.erase(status.node_id);
  return {nodes.begin(), nodes.end()};
}

}  // namespace keelson::admin
