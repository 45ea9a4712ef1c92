// Survey: what the nodes that answer have of each group, and which groups cannot elect a leader.
// It is taken without a leader of any group, so it works while the default group is down.
#pragma once

#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "core/kv/command.h"
#include "core/kv/ownership.h"
#include "core/raft/epoch.h"
#include "core/recovery/fork.h"

namespace keelson::recovery {

// The newest command of a replica that has a stamp.
struct LastCommand {
  raft::LogStart at = {};  // It is 0 if the command has left the log.
  kv::Timestamp stamp = {};
};

// This describes one node's replica of one group.
struct Replica {
  GroupId group;
  NodeId node = {};
  raft::Term term = {};
  raft::Term last_term = {};
  raft::LogIndex last_index = {};
  bool has_data = false;
  bool may_stand = false;
  bool is_leader = false;
  raft::Configuration configuration = {};
  kv::Ownership ownership = {};
  std::vector<kv::Lock> locks = {};
  bool is_damaged = false;                 // Pages of its state cannot be read.
  bool is_set_aside = false;               // Its data is in a state that was set aside (salvage.h).
  std::vector<kv::KeyRange> missing = {};  // It lacks these rows, if it is sealed or examined.
  raft::LogIndex applied = {};
  bool lacks_entries = false;  // Its log has a damaged entry that its state does not include.
  bool is_examined = false;
  raft::LogStart log_start = {};
  std::vector<Bytes> damaged_keys = {};     // These are some of the rows with lost values.
  std::vector<NodeId> snapshots_owed = {};  // It leads, and its log cannot help these members.
  LastCommand last_command = {};
  std::uint64_t unreadable_entries = 0;  // It counts those that its state does not include.
  std::uint64_t digest = 0;  // Replicas with the same one, other than 0, have equal states.
  bool is_forecast = false;  // It was examined, and `forecast` is set.
  std::vector<kv::KeyRange> forecast = {};  // Without any donor, it would lose at most these rows.
  std::vector<kv::KeyRange> merge_loss = {};  // The merge of an earlier attempt has left these.
  raft::LogIndex last_unreadable = {};        // This is the last damaged entry of its log.
  std::vector<TermEnd> term_ends = {};
  bool is_frozen = false;  // Its node keeps it out of a later epoch (core/node/holds.h).
  // It has this much of a snapshot that is on its way.
  std::uint64_t snapshot_bytes = 0;
};

struct NodeReport {
  NodeId id;
  Incarnation incarnation = {};
  kv::Timestamp now = {};
  kv::ShardMap shards = {};  // The newest that the node has seen.
  std::vector<Replica> replicas = {};
  bool is_of_image = false;   // It has this incarnation because its disk was rolled back.
  bool has_namesake = false;  // Its peers say that another node with its id is running.
  std::vector<NodeId> connected = {};
  Bytes lost_versions = {};  // It is an encoded kv::LostVersions.
  std::uint64_t bytes_to_salvage = 0;
  std::uint64_t free_bytes = 0;
  std::uint64_t reserve_bytes = 0;
  bool lacks_room_for_snapshot = false;  // It is only known if the node is examined or sealed.
  bool has_successor = false;  // It has lately reached a member that was recovered without it.
  // Only 0.12.0 reads these. Without them it would take the node for an older one.
  bool can_merge = false;
  bool can_resume = false;
  bool keeps_voters = false;
};

class Survey {
 public:
  void add(NodeReport report);
  // The node runs, but gave no report. `why` names it, and says what to do.
  void add_unable(NodeId node, std::string why) { unable_.emplace(node, std::move(why)); }
  // The node is a known peer, and gave no answer.
  void add_unreachable(NodeId node) { unreachable_.insert(node); }

  const std::map<NodeId, NodeReport>& reports() const { return reports_; }
  const std::map<NodeId, std::string>& unable() const { return unable_; }
  std::set<GroupId> groups() const;
  std::vector<const Replica*> replicas_of(GroupId group) const;

  // True if no replica could win an election among the nodes that answered, or if none can make a
  // snapshot, because each is damaged, needs a snapshot, or cannot get its vote back.
  bool is_lost(GroupId group) const;
  // True if only a snapshot can bring the replica up to date, so that any of its rows may be old.
  bool is_outdated(const Replica& replica) const;
  // Returns the ranges in which no examined replica can read the current rows.
  std::vector<kv::KeyRange> unreadable(GroupId group) const;
  // Returns the replica with data whose log is most up to date, or null.
  const Replica* best_replica(GroupId group) const;
  // True if the best replica's log is sure to have every entry that was committed, unless
  // may_lack_founder() holds.
  bool has_whole_log(GroupId group) const;
  // True if a recovery has sealed the best replica, and a member is silent or has lost its log.
  // That member may have begun the new epoch. Ask before sealing the group again.
  bool may_lack_founder(GroupId group) const;
  // Returns the replica that leads in the highest term, or null.
  const Replica* leader(GroupId group) const;
  // Returns the latest epoch of the group that a node has heard of.
  raft::Epoch epoch_of(GroupId group) const;
  // Returns the members of any group that did not answer.
  std::set<NodeId> silent() const;
  // Returns all nodes that did not answer, also those that may have left.
  std::set<NodeId> silent_peers() const;
  // Only a replica with data knows a group's members. A joiner does not until its log has got as
  // far as a change of members, because no entry names the founders.
  bool knows_members(GroupId group) const;
  // Returns the nodes that a recovery of these groups gives up. If the members are unknown, any
  // node that a report names may have the last copy.
  std::set<NodeId> silent_for(const std::set<GroupId>& lost) const;
  // REQUIRES: there is a report.
  const kv::ShardMap& newest_map() const;
  kv::Timestamp latest_time() const;

 private:
  bool has_answered(NodeId node) const { return reports_.contains(node) || unable_.contains(node); }

  bool could_win(const Replica& candidate, const std::vector<const Replica*>& replicas) const;

  std::map<NodeId, NodeReport> reports_;
  std::map<NodeId, std::string> unable_;
  std::set<NodeId> unreachable_;
};

// Errors: conflict (a node that runs gave no report, so a group may only seem to be lost).
Result<void> check_is_complete(const Survey& survey);

}  // namespace keelson::recovery
