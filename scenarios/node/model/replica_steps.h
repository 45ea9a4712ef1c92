// Maps what one replica receives, sends, stores and answers to the model's steps.
//
// The core's own role, term and configuration only choose which step is tried. The guards decide
// by messages and synced writes alone. A core that is wrong about itself either tries a step that
// is refused, or leaves out one that its next message needs.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <vector>

#include "core/raft/replica_observer.h"
#include "scenarios/node/model/group_model.h"

namespace keelson::scenarios::model {

// Maps one leader's term to the model's steps: its win, rounds, changes of members and reads.
//
// The model has no clock and no log, so this class checks the rules behind its assumptions. A lease
// ends in time. Members change only from a committed configuration. Reads and such changes
// wait for an entry of the leader's own term.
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

class ReplicaSteps final : public raft::ReplicaObserver {
 public:
  // `group` outlives every call.
  ReplicaSteps(GroupModel& group, const raft::StartedReplica& replica);

  void on_received(NodeId from, Incarnation incarnation, const raft::Message& message) override;
  void on_sent(NodeId to, const raft::Message& message) override;
  void on_write(const raft::Ready& ready) override;
  void on_synced(raft::WriteId write) override;
  void on_leader_suspected() override { take(Kind::suspect, replica_.core.current_term()); }
  std::uint64_t on_read_asked() override;
  void on_read_confirmed(std::uint64_t read, raft::LogIndex read_index) override;
  void on_read_under_lease(raft::LogIndex read_index) override;

 private:
  void restart();
  void take(Kind kind, raft::Term term, raft::Round round = {});
  void follow_role();

  void hear(raft::Term term, raft::Round round);
  void count(Replica from, raft::Term term, raft::Round round);
  void receive_request(NodeId from, const raft::RequestVote& request);
  void receive_vote(Replica from, const raft::RequestVoteReply& reply);
  void close_won_term(raft::Term term, NodeId leader);

  void send_round(raft::Term term, raft::Round round);
  void send_request(const raft::RequestVote& request);
  void tell_vote(raft::Term term, NodeId candidate);

  void end_waits();
  void add_pending(raft::WriteId write, const raft::HardState& state);
  void store(const PendingState& pending);
  void close_term_before(const PendingState& candidacy);

  GroupModel& group_;
  const raft::StartedReplica replica_;
  const Replica self_;
  Directory& directory_;
  std::optional<LeaderSteps> leader_;  // Of the last term that this process has won.
  // What this process was told, by term.
  std::map<raft::Term, Replicas> votes_;
  std::map<raft::Term, std::set<NodeId>> pre_votes_;
};

}  // namespace keelson::scenarios::model
