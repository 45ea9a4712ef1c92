// GroupLeader: what a node does as the leader of a group: stamps, proposes, reads, and gets past
// the locks of transactions.
#pragma once

#include <map>

#include "core/coordinator/coordinator_options.h"
#include "core/coordinator/forward.h"
#include "core/coordinator/open_proposals.h"
#include "core/coordinator/resolver.h"
#include "core/coordinator/timestamps.h"
#include "core/raft/raft_node.h"
#include "core/runtime/env.h"
#include "core/state/state_store.h"

namespace keelson::kv {

class GroupLeader {
 public:
  // The references outlive this object; `state` is what `raft` applies to.
  GroupLeader(Env& env, const CoordinatorOptions& options, raft::RaftNode& raft, StateStore& state,
              Timestamps& timestamps, Resolver& resolver)
      : env_(env),
        options_(options),
        raft_(raft),
        state_(state),
        timestamps_(timestamps),
        resolver_(resolver) {}

  // Errors: not_leader and unavailable (surely did not happen), timed_out, conflict (the group does
  // not have all the keys any more), invalid_argument. A batch with `first_sent` may also get
  // kTokenIsForgotten (batch_sendings.h).
  Result<Answer> work(GroupId group, const Work& work, Deadline deadline,
                      Timestamp first_sent = {});
  // Returns the newest stamp in this node's replica of the group, whether or not it leads.
  Timestamp last_stamp(GroupId group) const { return state_.memory(group).clock.last; }
  void forget_closed_proposals() { proposals_.remove_closed(); }

  // Writes a first ceiling into the log of each group that this node leads, if all its members
  // understand that. Suspends. The next call repeats what fails.
  void give_groups_ceilings(Deadline deadline);

 private:
  Result<Stamp> draw_stamp(GroupId group, Timestamp at_least, Deadline deadline);
  Result<void> raise_own_ceiling(GroupId group, Deadline deadline);
  Result<Timestamp> first_time_of_log(Deadline deadline);
  Result<void> cover_snapshot(GroupId group, Timestamp at, Deadline deadline);
  Result<Answer> work_on(GroupId group, const Batch& batch, Deadline deadline,
                         Timestamp first_sent = {});
  Result<Stamp> stamp_in_turn(GroupId group, std::uint64_t call, Timestamp at_least,
                              Deadline deadline);
  Result<Bytes> propose_batch(GroupId group, const Batch& batch, std::uint64_t call,
                              const Stamp& stamp, Deadline deadline);
  Result<Answer> work_on(GroupId group, const ReadRequest& request, Deadline deadline);
  Result<Answer> work_on(GroupId group, const CommandRequest& request, Deadline deadline);
  Result<Answer> work_on(GroupId group, const CeilingRequest& request, Deadline deadline);
  Result<Bytes> propose_stamped(GroupId group, const CommandRequest& request, Deadline deadline,
                                raft::RaftNode::Room room = raft::RaftNode::Room::free);
  Result<std::optional<BatchOutcome>> find_outcome(GroupId group, const Batch& batch,
                                                   Deadline deadline);
  Result<Answer> read(GroupId group, const ReadRequest& request, Deadline deadline);
  Result<ReadRequest> begin_read(GroupId group, ReadRequest request, Deadline deadline);
  Result<void> get_past(GroupId group, const Lock& lock, Deadline deadline);

  Env& env_;
  const CoordinatorOptions& options_;
  raft::RaftNode& raft_;
  StateStore& state_;
  Timestamps& timestamps_;
  Resolver& resolver_;
  OpenProposals proposals_{raft_};
  std::map<GroupId, raft::Term> log_read_in_;  // The last term with a call of continue_log().
};

}  // namespace keelson::kv
