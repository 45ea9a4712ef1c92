// Runs the model for one group of one cluster, and fails the run at the first broken guard.
//
// A forced recovery elects a leader without the old quorum, which the proof rules out. So each
// epoch has a model of its own, and nothing is claimed between two epochs.
#pragma once

#include <array>
#include <cstdint>
#include <deque>
#include <map>
#include <string>
#include <vector>

#include "core/raft/epoch.h"
#include "core/raft/log.h"
#include "core/runtime/clock.h"
#include "scenarios/node/model/model.h"

namespace keelson::scenarios {
struct RunContext;
}

namespace keelson::scenarios::model {

// A run's Watcher that also implements this hears each step.
class StepListener {
 public:
  virtual ~StepListener() = default;
  virtual void on_step(const Model& model, const Step& step) = 0;
};

// What the groups of a run share.
struct Shared {
  RunContext& context;
  StepListener* listener = nullptr;
  std::uint64_t probes = 0;                      // The last probe or read that has begun.
  std::array<std::uint64_t, kKinds> taken = {};  // Counts the steps, by Kind.
};

// A term and a vote on their way to the disk.
struct PendingState {
  raft::WriteId write;
  raft::HardState state;
  // With a vote for itself, these say why the replica may skip the wait for leases.
  Voters voters = {};
  Replicas voted_before = {};      // They have said that they voted for it in the term before.
  bool has_all_pre_votes = false;  // Every other voter has sent it a pre-vote for this term.
};

// What the checker remembers of a replica across its restarts.
struct Directory {
  NodeId node;
  bool has_started = false;
  raft::HardState stored = {};
  std::vector<PendingState> pending = {};
  // When it last heard the leader of each term that it owes a wait, by its own clock.
  std::map<raft::Term, Instant> heard_at = {};
  raft::Term last_confirmed = {};  // The last term in which it has confirmed a probe.
};

class GroupModel {
 public:
  GroupModel(Shared& shared, GroupId id) : shared_(shared), id_(id) {}

  Shared& shared() { return shared_; }
  // Numbers the replica if it is new.
  Replica replica_of(NodeId node, Incarnation incarnation);
  Directory& directory(Replica n) { return directories_[n - 1]; }
  Replica last_replica() const { return names_.size(); }
  Voters voters_of(const raft::Configuration& configuration);
  // The node runs with this replica now, so its earlier directories are gone.
  void wipe_predecessors(Replica n);

  Model& model_of(raft::Term term) {
    const raft::Epoch epoch = raft::epoch_of(term);
    return last_used_ != nullptr && last_used_->first == epoch ? last_used_->second
                                                               : look_up(epoch);
  }
  // Takes the step, or fails the run.
  void take(Model& model, const Step& step);
  void take(const Step& step) { take(model_of(raft::Term(step.term)), step); }
  // Takes a step that no message shows, if the model allows it.
  void offer(const Step& step);
  // A model must know of all probes before a round, a win or a confirmation.
  void tell_probes(Model& model) {
    if (model.probes() < shared_.probes)
      take(model, {.kind = Kind::probe, .probe = shared_.probes});
  }
  void fail(Replica n, std::string_view kind, const std::string& what);

 private:
  Model& look_up(raft::Epoch epoch);
  void refuse(const Step& step, const Model::Broken& broken);

  Shared& shared_;
  const GroupId id_;
  std::vector<std::pair<NodeId, Incarnation>> names_;  // By replica less one,
  std::deque<Directory> directories_;                  // as these.
  std::vector<Step> roster_;  // The steps that have added and wiped replicas, for later epochs.
  std::map<raft::Epoch, Model> models_;
  std::pair<const raft::Epoch, Model>* last_used_ = nullptr;
};

}  // namespace keelson::scenarios::model
