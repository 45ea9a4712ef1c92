// The state machine of an explored node, and the queue of work for it. It stands for RaftNode's
// applier (core/raft/apply.cc), and leaves every decision to the core as that does.
#pragma once

#include <optional>
#include <variant>
#include <vector>

#include "core/raft/raft.h"
#include "scenarios/node/explore/log_summary.h"

namespace keelson::scenarios {

// A state is the list of the entries that it includes.
struct ExploredState {
  raft::StateLabel label;
  LogSummary entries;
};

class ExploredApplier {
 public:
  struct RemoveState {};
  struct CommitLog {};
  struct BeginEpoch {
    raft::Entry first;
  };
  using Work = std::variant<raft::Entry, raft::ReceivedChunk, RemoveState, CommitLog, BeginEpoch>;

  struct Outcome {
    bool has_cut_log = false;
    std::optional<raft::Entry> first_of_epoch = {};
    const char* damage = nullptr;  // Says what the core has got wrong, after the node's name.
  };

  explicit ExploredApplier(const VoterSets& founders);

  void add(Work work) { queue_.push_back(std::move(work)); }
  bool can_work(const raft::Raft& core) const;
  // Does the oldest work. A snapshot takes two calls, because the real installation suspends.
  // `has_room` says whether the disk can hold two states. REQUIRES: can_work().
  Outcome work(raft::Raft& core, Instant now, bool has_room);

  void save() { saved_ = state_; }
  void delete_state();
  // Forgets the queue, and goes back to the saved state.
  void restart();

  const ExploredState& state() const { return state_; }
  // The core knows that the state includes this index.
  raft::LogIndex applied() const { return applied_; }
  std::size_t chunks_queued() const;

 private:
  Outcome apply(const raft::Entry& entry);
  void include(const raft::Entry& entry);
  Outcome take_chunk(const raft::ReceivedChunk& received, raft::Raft& core, bool has_room);
  Outcome begin_epoch(const raft::Entry& first, raft::Raft& core, Instant now);

  ExploredState state_, saved_;
  raft::LogIndex applied_;
  std::vector<Work> queue_;
  bool is_installing_ = false;  // The first chunk in the queue has become the state.
};

}  // namespace keelson::scenarios
