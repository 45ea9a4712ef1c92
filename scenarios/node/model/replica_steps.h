// Maps what one replica receives, sends, stores and answers to the model's steps.
//
// The core's own role, term and configuration only choose which step is tried. The guards decide
// by messages and synced writes alone. A core that is wrong about itself either tries a step that
// is refused, or leaves out one that its next message needs.
#pragma once

#include <map>
#include <optional>
#include <set>

#include "core/raft/replica_observer.h"
#include "scenarios/node/model/group_model.h"
#include "scenarios/node/model/leader_steps.h"

namespace keelson::scenarios::model {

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
