// EntryRepair: how a replica gets past a damaged entry, or a lost state, while no node leads. It
// follows "Protocol-Aware Recovery for Consensus-Based Storage" (FAST 2018), and does no I/O.
//
// The replica asks its peers for the entry, and each gives one of three answers:
//
//   has_entry     The copy repairs the entry (Log Matching).
//   has_state     That index is committed. The replica takes the peer's snapshot.
//   never_had_it  If the other voters form no quorum, the replica drops the entry and all after it.
//
// A drop is safe if no commit rests on this replica's copy, now or later:
//
//   * An old acknowledgement of this replica may still count, and the entry may still be on its way
//     to the peer. So both must have left every term in which this replica has heard a leader.
//   * A peer that has lost its disk, or was rolled back, has another incarnation. It does not
//   count.
//   * A leader commits nothing before its latest configuration (replication.cc). So this log has
//     every configuration whose quorum may have counted this replica, and all of them are checked.
#pragma once

#include <map>
#include <optional>

#include "core/raft/raft.h"

namespace keelson::raft {

struct EntryAnswer {
  // The numbers are sent to peers.
  enum class Kind : std::uint8_t { none, has_entry, has_state, never_had_it };

  Kind kind = Kind::none;
  Term term = {};  // The peer has stored this term.
  Incarnation incarnation = {};
  Bytes data = {};
};

class EntryRepair {
 public:
  // Returns the first entry that the replica needs and cannot read.
  static std::optional<LogStart> wanted_by(const Raft& core);
  // Returns what a replica tells `asker`. Its state includes `applied`.
  static EntryAnswer answer(const Raft& core, LogIndex applied, NodeId asker, const LogStart& entry,
                            Instant now);
  // Both sides of a snapshot without a leader check these. Its term is the sender's.
  static bool may_give_snapshot(const Raft& core);
  static bool may_take_snapshot(const Raft& core, const InstallSnapshot& snapshot, Instant now);

  explicit EntryRepair(const LogStart& entry) : entry_(entry) {}

  const LogStart& entry() const { return entry_; }
  // An answer may be of any age.
  void add(NodeId peer, EntryAnswer answer) { answers_[peer] = std::move(answer); }
  // Does what the answers allow, and returns the peers whose snapshots would help. The caller asks
  // again later if the entry is still wanted.
  std::vector<NodeId> conclude(Raft& core, Instant now) const;

 private:
  bool leaves_no_quorum(const Raft& core, Term least) const;

  LogStart entry_;
  std::map<NodeId, EntryAnswer> answers_;
};

}  // namespace keelson::raft
