// Fork: where a recovery has left the old log of a group. A machine that returns compares its own
// log with it, and so finds out whether it has clients' writes that the new epoch lacks.
//
// A replica cannot tell whether the last entries of its log were committed: only the leader knew,
// and a restart forgets it. So they count as written. The writes of background jobs do not count,
// because the recovered side runs the same jobs. A job that moves a message is the exception.
#pragma once

#include <compare>
#include <functional>
#include <vector>

#include "core/kv/hlc.h"
#include "core/raft/epoch.h"

namespace keelson::raft {
class Log;
}

namespace keelson::recovery {

// The last entry that a log has of one term. These compare as an election compares logs.
struct TermEnd {
  raft::Term term;
  raft::LogIndex index;

  auto operator<=>(const TermEnd&) const = default;
};

// Only a recovery that may lose writes has forks.
struct Fork {
  GroupId group;
  raft::Epoch epoch = {};  // The recovery begins this one.
  // These describe the founder's log, the latest term first. A group that begins empty has none.
  std::vector<TermEnd> ends = {};
  kv::Timestamp last_stamp = {};  // That of the founder's newest command.
  bool is_of_all_groups = false;  // No group had kept its majority.

  TermEnd last() const { return ends.empty() ? TermEnd() : ends.front(); }
  raft::Epoch old_epoch() const { return raft::epoch_of(last().term); }
  bool operator==(const Fork&) const = default;
};

// Returns the ends of the log's latest terms, as Fork::ends has them.
std::vector<TermEnd> term_ends_of(const raft::Log& log);

// Adds a fork, in the place of an earlier attempt to leave the same epoch. Returns true if the list
// has changed.
bool add_fork(std::vector<Fork>& forks, const Fork& fork);

// Returns the fork at which later epochs have left a replica with this term and this log, or null.
const Fork* fork_for(const std::vector<Fork>& forks, GroupId group, raft::Term current,
                     raft::Term of_log);

using IsOfClients = std::function<bool(BytesView key)>;

// True if the replica may have a client's committed write that the founder lacked. `applied` is the
// stamp of the newest command in its state, or 0 without a state.
bool has_writes_beyond(const Fork& fork, const raft::Log& log, kv::Timestamp applied,
                       const IsOfClients& is_of_clients);

}  // namespace keelson::recovery
