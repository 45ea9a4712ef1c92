// ArrivingSnapshots: counts how much of a snapshot this node has received, for operators who wait.
#pragma once

#include <cstdint>
#include <map>
#include <variant>

#include "core/raft/raft_node.h"

namespace keelson::recovery {

class ArrivingSnapshots {
 public:
  // `raft` outlives this object.
  explicit ArrivingSnapshots(const raft::RaftNode& raft) : raft_(raft) {}

  void on_message(GroupId group, const raft::Message& message) {
    const auto* const part = std::get_if<raft::InstallSnapshot>(&message);
    if (part == nullptr || !raft_.has_group(group)) return;
    Arrival& arrival = arrivals_[group];
    if (arrival.id != part->id) arrival = {.id = part->id};
    if (part->chunk.number < arrival.next_chunk) return;  // It was sent again.
    arrival.next_chunk = part->chunk.number + 1;
    arrival.bytes += part->chunk.data.size();
  }

  // Returns 0 unless a snapshot of the group is on its way.
  std::uint64_t received_bytes(GroupId group) const {
    const auto found = arrivals_.find(group);
    if (found == arrivals_.end() || !raft_.core(group).leader()) return 0;
    const bool is_needed =
        raft_.core(group).needs_snapshot() || raft_.last_applied(group) < found->second.id.index;
    return is_needed ? found->second.bytes : 0;
  }

 private:
  struct Arrival {
    raft::SnapshotId id;
    std::uint64_t next_chunk = 0;
    std::uint64_t bytes = 0;
  };

  const raft::RaftNode& raft_;
  std::map<GroupId, Arrival> arrivals_;
};

}  // namespace keelson::recovery
