// LeaderPatience: decides how long requests wait for a group whose leader this node cannot reach.
//
// They wait out an election. If none ends, this node is probably cut off, and its clients are
// better served by another. All requests of a group share one clock, so a request that has several
// steps, or that has queued behind others, does not wait several times. Transfers that have begun
// are exempt (core/kv/begun_transfers.h).
#pragma once

#include <cstddef>
#include <map>

#include "core/raft/types.h"
#include "core/runtime/clock.h"

namespace keelson::kv {

class LeaderPatience {
 public:
  // This is what the node sees of a group without a leader.
  struct View {
    raft::Term term = {};
    std::size_t connected = 0;  // The number of nodes that it has a session with.
    bool has_quorum = false;    // Those nodes could elect a leader.
  };

  // With zero, requests wait until their deadlines.
  explicit LeaderPatience(Duration election_timeout) : election_timeout_(election_timeout) {}

  // An attempt that was `begun` has found no leader. Returns when the group's requests give up.
  Deadline on_no_leader(GroupId group, const View& view, Instant begun, Instant now);
  void on_leader(GroupId group) { outages_.erase(group); }

 private:
  struct Outage {
    View view;
    Instant since;
    Instant seen_at;
    bool had_news = false;  // `since` is the time of a new term or a new session.
  };

  const Duration election_timeout_;
  std::map<GroupId, Outage> outages_;
};

}  // namespace keelson::kv
