// CatchUp: a leader brings one follower to the start of its log. It sends a snapshot if the
// follower needs one (snapshot_sender.cc), and then the entries that compaction has cut meanwhile.
//
// The rule: a leader forgets no entry that a connected follower lacks, as long as its disk has room
// and the follower does not fall ever further behind. So one snapshot is enough whenever the link
// is faster than the writes. Only the .cc files of RaftNode include this.
#pragma once

#include <optional>

#include "core/raft/backlog.h"
#include "core/raft/raft_node.h"
#include "core/runtime/sync.h"

namespace keelson::raft {

class RaftNode::CatchUp {
 public:
  enum class Phase { snapshot, backlog, ending };

  // Starts a snapshot for each follower that can take one now.
  static void begin_snapshots(RaftNode& node, Group& group, const std::set<NodeId>& followers);
  // Compaction calls this before it cuts the log up to `last`. Moves the entries that followers
  // lack to their backlogs, and returns how far the log may be cut. With `must_cut`, even a few
  // entries are moved. Suspends.
  static LogIndex keep_for_followers(RaftNode& node, Group& group, LogIndex last, bool must_cut);

  CatchUp(RaftNode& node, Group& group, NodeId follower, Phase phase);

  // Takes each message of the follower, after the core has.
  void on_message(const Message& message);

 private:
  static CatchUp& start(RaftNode& node, Group& group, NodeId follower, Phase phase);
  static LogIndex keep_for(RaftNode& node, Group& group, NodeId follower, LogIndex last,
                           bool must_cut);
  static bool has_room_for_backlog(RaftNode& node);

  void run();
  // Returns null if this node's term as leader or the follower's membership has ended.
  const Progress* progress() const;

  // snapshot_sender.cc
  bool send_snapshot();
  bool send_chunks(Snapshot& snapshot, const StateLabel& label);
  bool check_rest(Snapshot& snapshot, std::uint64_t room_bytes);
  bool await_leadership();
  bool give_up_snapshot(std::string_view why);
  std::optional<InstallSnapshotReply> send_chunk(const StateLabel& label,
                                                 const SnapshotChunk& chunk);

  // catch_up.cc
  void extend_backlog(LogIndex last);
  void send_backlog();
  Result<void> fill_window();
  void give_up_backlog(std::string_view why);

  RaftNode& node_;
  Group& group_;
  const NodeId follower_;
  Term term_;  // A snapshot goes on in a later term of this node.
  Phase phase_;
  WaitQueue changed_;  // The follower has answered, or the backlog has grown.

  SnapshotId snapshot_;
  std::uint64_t snapshot_bytes_ = 0;
  std::uint64_t checked_bytes_ = 0;  // See InstallSnapshot.
  Term sent_in_term_;                // The last chunk was sent in this term.
  std::optional<InstallSnapshotReply> answer_;
  bool was_refused_ = false;

  Backlog backlog_;
  LogIndex kept_to_;  // The snapshot and the backlog reach this far.
  LogIndex sent_to_;
  Round sent_in_;  // The leader's newest round when sent_to_ last grew.
  bool is_extending_ = false;
  bool has_given_up_ = false;
  bool refuses_entries_ = false;
};

}  // namespace keelson::raft
