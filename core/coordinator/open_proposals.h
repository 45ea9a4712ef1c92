// OpenProposals: the calls for which this leader has proposed a batch that is not applied yet. The
// ring of tokens does not show those, so another batch of such a call must wait.
#pragma once

#include <boost/unordered/unordered_flat_map.hpp>
#include <cstdint>
#include <optional>
#include <utility>

#include "core/raft/raft_node.h"

namespace keelson::kv {

// A call is named by TokenIndex::hash_of() its token. No method suspends.
class OpenProposals {
 public:
  // `raft` outlives this object.
  explicit OpenProposals(const raft::RaftNode& raft) : raft_(raft) {}

  // Returns the entry to wait for. REQUIRES: the entries of earlier terms are applied.
  std::optional<raft::LogIndex> find(GroupId group, std::uint64_t call) const {
    const auto found = entries_.find({group.value, call});
    if (found == entries_.end() || !is_open(group, found->second)) return std::nullopt;
    return found->second.index;
  }

  struct Entry {
    raft::Term term;
    raft::LogIndex index;

    bool operator==(const Entry&) const = default;
  };

  // The group's next entry will be a batch of this call.
  Entry add(GroupId group, std::uint64_t call) {
    const raft::Raft& core = raft_.core(group);
    return entries_[{group.value, call}] = {core.current_term(), core.last_log_index().next()};
  }
  // That batch was applied, or never will be.
  void remove(GroupId group, std::uint64_t call, const Entry& entry) {
    const auto found = entries_.find({group.value, call});
    if (found != entries_.end() && found->second == entry) entries_.erase(found);
  }
  // Frees the memory of those whose proposers have stopped waiting.
  void remove_closed() {
    erase_if(entries_,
             [&](const auto& one) { return !is_open(GroupId(one.first.first), one.second); });
  }

 private:
  bool is_open(GroupId group, const Entry& entry) const {
    return entry.term == raft_.core(group).current_term() &&
           entry.index > raft_.last_applied(group);
  }

  const raft::RaftNode& raft_;
  boost::unordered_flat_map<std::pair<std::uint64_t, std::uint64_t>, Entry> entries_;
};

}  // namespace keelson::kv
