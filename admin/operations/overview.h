// Overview: is the cluster well, and if not, why? GET /admin/api/v1/overview.
//
// "Well" means that every group survives the loss of any one node: operators wait for it before
// they stop the next machine. Only a cluster that has a single node is exempt.
//
//   {well, reasons:[{code, text, node?, group?, since}], recovered_to?, diverged?:[NODE],
//    nodes:[{id, version, disk_free, disk_size, draining, seen_by:{NODE: ms or null},
//            rolled_back_at?, listeners?:{"admin", "s3", "dynamodb", "sqs", "shared": URL}}]}
//
// A node that does not answer has null for all that only it can tell, and the listeners that it
// told of last. `recovered_to` is the date of the last write that the cluster kept when it
// recovered from images by itself. `diverged` lists the nodes that have that reason, and those that
// would have it if they were members.
//
// Every node is asked at once; each says how it is and whom it reaches. Reasons, the worst first:
//
//   superseded    the asked node does not serve, because this node was recovered without it
//   removed       the asked node belongs to no group, so it does not know the present members
//   address       the asked node does not use the address that it has for this absent node
//   release       the asked node refuses this running node, whose release is too old or too new
//   no_leader     the group cannot be read or written: a majority of its voters does not answer or
//                 has lost its data or awaits the snapshot of a recovery, or nobody has led it for
//                 10 s (an election is no alarm)
//   no_writes     the group cannot be written: only with full disks would there be a majority
//   damage        the node has found no good copy of some values, or its state is damaged
//   rollback      the node's disk was rolled back, and a group has not admitted it again yet
//   diverged      the node has writes that the cluster lacks since a recovery or older images
//   foreign       the node was refused: its data directory is of another cluster
//   keys          the node has no access keys, although the cluster or another node requires them
//   secrets       the node's last reload has failed, or it accepts other secrets than its peers
//   disk_full     the node takes no writes
//   unreachable   the node does not answer, or two nodes do not reach each other
//   redundancy    the group would stop if one more node were lost: it has too few voters, a node is
//                 still being given its data and has no vote, a voter is shutting down, or a change
//                 of members is under way
//   lagging       the node has not applied yet what was committed 5 s ago; if nobody looked then,
//                 what was committed a moment ago
//   placement     the planner is stalled (core/placement/planner.h)
//   job           a background job has failed for a minute (core/aws/job_health.h)
//   date          expiry is held back, because no two clocks confirm the date (core/date/doubts.h)
//   disk_low      the disk will be full soon
//   clock         the node's clock is more than half a second off the median of all clocks
//   certificate   a TLS certificate that the node shows ends within 14 days, or has ended
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "admin/cluster/cluster_view.h"
#include "admin/cluster/peer_questions.h"

namespace keelson::admin {

// What one node says about itself.
struct NodeReport {
  struct Group {
    bool is_leader = false;
    raft::LogIndex commit_index = {};
    raft::LogIndex applied_index = {};
    std::vector<NodeId> voters = {};   // Empty: the node does not know them.
    bool is_joint = false;             // A change of members is under way.
    bool awaits_admission = false;     // The node has no vote since its disk was rolled back.
    std::uint64_t snapshot_bytes = 0;  // As in GroupStatus.
  };

  NodeId id;
  std::string version = {};
  std::optional<std::uint64_t> disk_free = {};
  bool is_disk_low = false;
  bool is_disk_full = false;
  bool is_draining = false;
  std::int64_t wall_ms = 0;
  std::map<NodeId, std::optional<std::int64_t>> sees = {};  // In milliseconds; nothing: no answer.
  std::map<GroupId, Group> groups = {};
  std::optional<std::uint64_t> disk_size = {};
  std::map<std::string, std::int64_t> certificate_ends = {};  // As in NodeStatus.
  std::map<NodeId, std::string> foreign_peers = {};           // Each with its cluster's identity.
  std::map<std::string, std::string> listeners = {};          // As in NodeStatus.
  std::vector<std::string> planner_stalls = {};
  std::vector<std::string> job_stalls = {};
  std::vector<std::string> damaged_values = {};
  std::string state_damage = {};
  std::string key_problem = {};
  std::vector<std::string> disk_problems = {};
  std::optional<std::int64_t> rolled_back_ms = {};
  std::string obstacle_to_resuming = {};  // These three are as in NodeStatus.
  std::optional<std::int64_t> resumed_from_ms = {};
  std::vector<NodeId> parted_peers = {};
  std::set<GroupId> kept_groups = {};  // As in NodeStatus.
  std::string date_problem = {};

  std::string encode() const;
  static std::optional<NodeReport> decode(std::string_view text);
};

// The members that vote.
std::vector<NodeId> voters_of(const GroupStatus& group);

using GroupIndexes = std::map<GroupId, raft::LogIndex>;
// {"g0":41}, as nodes send it to each other. What is no index is left out.
std::string encode_indexes(const GroupIndexes& indexes);
GroupIndexes decode_indexes(std::string_view text);

// The report of each node; nothing for a node that did not answer.
using NodeReports = std::map<NodeId, std::optional<NodeReport>>;
// The newest entry of each group that any node knows to be committed.
GroupIndexes latest_commits(const NodeReports& reports);

// Returns the nodes that are of another timeline: another refuses them, or they keep groups.
std::set<NodeId> diverged_nodes(const NodeReports& reports);

// Returns every group that this node or a report names, with the voters that its leader or its most
// advanced replica tells. This node's own record is empty or outdated if it has no replica.
std::vector<GroupStatus> groups_as_reported(const ClusterStatus& own, const NodeReports& reports);

// What is wrong, in words for people.
struct Reason {
  std::string code;
  std::string text;
  std::optional<NodeId> node = {};
  std::optional<GroupId> group = {};
};

class Overview {
 public:
  static constexpr Duration kElection = std::chrono::seconds(10);
  static constexpr Duration kLag = std::chrono::seconds(5);
  static constexpr Duration kCatchUp = std::chrono::milliseconds(700);
  static constexpr std::int64_t kClockMs = 500;
  static constexpr std::int64_t kRenewalDays = 14;

  // The references outlive this object.
  Overview(const Clock& clock, const ClusterView& view, ClusterControl& control,
           PeerQuestions& peers);

  // The answer's body. Suspends for a few seconds at most.
  std::string describe(const Caller& caller, Deadline deadline);

 private:
  struct Commits {
    Instant at;
    GroupIndexes indexes;
  };
  NodeReport report(const Caller& caller, Deadline deadline);
  // The same after this node has applied `indexes`, or kCatchUp.
  NodeReport report_after(const GroupIndexes& indexes, const Caller& caller, Deadline deadline);
  void wait_for_elections(Deadline deadline);
  NodeReports ask_all(const Caller& caller, Deadline deadline);
  void ask(const std::vector<NodeId>& nodes, const std::string& about, const Caller& caller,
           Deadline deadline, NodeReports& reports);
  // The commit indexes of about 5 s ago; null if nobody looked then.
  const Commits* earlier_commits() const;
  void let_catch_up(NodeReports& reports, const Caller& caller, Deadline deadline);
  std::vector<Reason> judge(const NodeReports& reports);
  void judge_leaders(const NodeReports& reports, std::vector<Reason>& reasons);
  void judge_majorities(const NodeReports& reports, std::vector<Reason>& reasons) const;
  void judge_lag(const NodeReports& reports, std::vector<Reason>& reasons) const;
  void judge_redundancy(const NodeReports& reports, std::vector<Reason>& reasons) const;
  void remember_commits(const NodeReports& reports);
  void judge_foreign(const NodeReports& reports, std::vector<Reason>& reasons) const;
  void judge_clocks(std::vector<Reason>& reasons) const;
  static void judge_reach(const NodeReports& reports, std::vector<Reason>& reasons);
  void remember(const std::vector<Reason>& reasons);

  const Clock& clock_;
  const ClusterView& view_;
  ClusterControl& control_;
  PeerQuestions& peers_;

  Instant looked_at_;                       // When somebody last asked.
  std::map<GroupId, Instant> leader_seen_;  // When a leader was last seen; at first, the start.
  // Commit indexes from earlier looks, the oldest first, at most one a second.
  std::vector<Commits> commits_;
  GroupIndexes caught_up_to_;  // Every node was given time to apply these in this look.
  std::map<std::string, std::int64_t> since_;    // By code, node and group: since when it is so.
  std::map<NodeId, std::int64_t> clock_errors_;  // In ms ahead of this node, beyond any doubt.
  std::map<NodeId, std::map<std::string, std::string>> listeners_;  // What each node told last.
};

}  // namespace keelson::admin
