// TokenExport: lets a node go back to a release before 0.11.0, and still recognize retries.
//
// Such a leader cannot find a call by its tagged token in the ring, but it finds the call's row
// (token_rows.h). So while a member is that old, each leader writes rows for those tokens. Raft
// then elects no node that lacks them. A group's only voter has no peer to do that, so it writes
// the rows whenever it stops.
#pragma once

#include <functional>
#include <map>
#include <utility>

#include "core/coordinator/group_client.h"
#include "core/runtime/task_group.h"
#include "core/state/state_store.h"

namespace keelson::kv {

class TokenExport {
 public:
  // The references outlive this object.
  TokenExport(Env& env, const raft::RaftNode& raft, StateStore& state, GroupClient& client,
              Duration election_timeout, std::function<bool()> has_older_member)
      : env_(env),
        raft_(raft),
        state_(state),
        client_(client),
        timeout_(election_timeout),
        has_older_member_(std::move(has_older_member)) {}

  void start();
  // Suspends for up to an election timeout.
  void stop();
  // A peer has connected, and may be older.
  void wake() { woken_.notify_all(); }
  // True if a member has only just gone back, so that it should not be elected yet. This ends with
  // time, because that member may be the only one that can win.
  bool needs_time() const { return env_.clock.now() < time_ends_ && has_older_member_(); }

 private:
  Result<void> write_rows(GroupId group, Deadline deadline);

  Env& env_;
  const raft::RaftNode& raft_;
  StateStore& state_;
  GroupClient& client_;
  const Duration timeout_;
  const std::function<bool()> has_older_member_;
  std::map<GroupId, std::uint64_t> next_;  // The tokens before this number have their rows.
  Instant time_ends_ = env_.clock.now();
  WaitQueue woken_{env_.scheduler};
  TaskGroup fiber_{env_.scheduler};
};

}  // namespace keelson::kv
