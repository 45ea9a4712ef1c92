// LogRepair: scrubs the node's log, gets good copies of its damaged entries, and gets rid of its
// damaged segments.
//
// A leader sends such entries by itself (core/raft/damaged_entries.cc). But no node with one stands
// for election, so without a leader this class asks the peers (core/raft/entry_repair.h).
// A repaired entry is only in memory. It reaches the disk again with the state, and then the log is
// cut behind the segment.
#pragma once

#include <string>
#include <vector>

#include "core/raft/raft_node.h"
#include "core/recovery/recovery.h"
#include "core/repair/repair_options.h"
#include "core/state/state_store.h"
#include "core/storage/wal.h"

namespace keelson {

class LogRepair {
 public:
  // The references outlive this object.
  LogRepair(Env& env, const RepairOptions& options, raft::RaftNode& raft, kv::StateStore& state,
            storage::Wal& wal, recovery::Recovery& recovery)
      : env_(env),
        options_(options),
        raft_(raft),
        state_(state),
        wal_(wal),
        recovery_(recovery),
        fiber_(env.scheduler) {}

  void start();
  void stop() { fiber_.stop(); }

  // Returns what is wrong with the log, and what an operator can do, or an empty text.
  std::string problem() const;

 private:
  void run();
  void scrub_slice();
  void ask_peers(GroupId group);
  std::optional<raft::LogStart> wanted_in(GroupId group) const;
  raft::EntryRepair collect_answers(GroupId group, const raft::LogStart& entry,
                                    std::set<NodeId>& peers);
  bool is_time_to_cut() const;
  Result<void> rewrite_large_entries(GroupId group);

  Env& env_;
  const RepairOptions options_;
  raft::RaftNode& raft_;
  kv::StateStore& state_;
  storage::Wal& wal_;
  recovery::Recovery& recovery_;
  Deadline scrub_at_ = Deadline::never();
  storage::EntryPlace scrubbed_;
  std::string read_error_;  // The scrub has met it last.
  TaskGroup fiber_;
};

}  // namespace keelson
