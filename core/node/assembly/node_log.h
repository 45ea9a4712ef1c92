// The node's write-ahead log as RaftNode sees it. Only the node's own sources include this.
#pragma once

#include <algorithm>

#include "core/raft/raft_node.h"
#include "core/storage/wal.h"
#include "core/transport/peer_marks.h"

namespace keelson {

class NodeLog : public raft::Persistence {
 public:
  NodeLog(storage::Wal& wal, raft::PeerMarks& marks) : wal_(wal), marks_(marks) {}

  void append(GroupId group, const std::optional<raft::HardState>& hard_state,
              const std::vector<raft::Entry>& entries) override {
    wal_.append(group, hard_state, entries);
  }
  void append_views(GroupId group, const std::optional<raft::HardState>& hard_state,
                    const raft::EntryViews& entries) override {
    wal_.append_views(group, hard_state, entries);
  }
  void compact(GroupId group, const raft::LogStart& start) override { wal_.compact(group, start); }
  void restart(GroupId group, const raft::LogStart& start) override { wal_.restart(group, start); }
  Result<void> write_and_sync(Deadline deadline) override {
    Result<void> synced = wal_.write_and_sync(deadline);
    if (synced) marks_.note_synced(std::max(marks_.own().synced, wal_.batches_before_seal()));
    return synced;
  }
  Result<void> remove_unneeded(Deadline limit) override { return wal_.remove_unneeded(limit); }
  void begin_new_part() override { wal_.begin_new_segment(); }
  std::uint64_t bytes() const override { return wal_.bytes(); }
  std::vector<GroupId> groups_in_oldest() const override { return wal_.groups_in_oldest_segment(); }

 private:
  storage::Wal& wal_;
  raft::PeerMarks& marks_;
};

}  // namespace keelson
