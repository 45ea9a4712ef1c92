// Maps one leader's term to the model's steps: its win, rounds, changes of members and reads.
//
// The model has no clock and no log, so this class checks the rules behind its assumptions. A lease
// ends in time. Members change only from a committed configuration. Reads and such changes
// wait for an entry of the leader's own term.
#pragma once

#include <optional>
#include <vector>

#include "core/raft/replica_observer.h"
#include "scenarios/node/model/group_model.h"

namespace keelson::scenarios::model {

class LeaderSteps {
 public:
  // Takes the step `win`. The first two arguments outlive this object.
  LeaderSteps(GroupModel& group, const raft::StartedReplica& replica, Replica self,
              const Replicas& electors);

  raft::Term term() const { return term_; }
  // REQUIRES: the core still leads this term.
  void follow_members() {
    if (replica_.core.configuration().index != configuration_) change_members();
  }
  void note_round_sent(raft::Round round);
  // Confirms as many probes as the echoes so far allow.
  void confirm_probes();
  void check_lease();
  void check_read_index(raft::LogIndex read_index);

 private:
  // Returns the highest value that a quorum has reached, and leaves that quorum in `quorum_`.
  template <typename ValueOf>
  std::uint64_t reached_by_quorum(const ValueOf& value_of);
  bool may_be_own_entry(raft::LogIndex index) const;
  void change_members();
  void renew_lease();

  GroupModel& group_;
  const raft::StartedReplica& replica_;
  const Replica self_;
  const raft::Term term_;
  Model& model_;
  raft::LogIndex configuration_;
  std::vector<Instant> sent_at_;       // By round less one. Is empty if leases are off.
  std::optional<Instant> lease_from_;  // When the newest round that a quorum has echoed was sent.
  Replicas quorum_;
};

}  // namespace keelson::scenarios::model
