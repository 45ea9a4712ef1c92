// The states of a replica, and the steps by which a recovery brings it into the new epoch.
#pragma once

#include <algorithm>
#include <cstdint>

#include "core/recovery/survey.h"

namespace keelson::recovery {

// A disk can damage a replica at any moment. All other changes are in the table below.
enum class ReplicaState : std::uint8_t {
  empty,       // It has no rows.
  whole,       // Its state and its log can be read.
  incomplete,  // Its state lacks an entry that its log cannot read.
  damaged,     // Pages of its state cannot be read, and the node still uses it.
  set_aside,   // Its rows are in a state that the node no longer uses (salvage.h).
};

// All steps but the first need a sealed replica. A snapshot of the new epoch makes any one whole.
enum class Step : std::uint8_t { restart, merge, catch_up, begin };

struct Transition {
  ReplicaState from;
  Step step;
  ReplicaState to;
};

inline constexpr Transition kTransitions[] = {
    {ReplicaState::damaged, Step::restart, ReplicaState::set_aside},
    {ReplicaState::set_aside, Step::merge, ReplicaState::whole},
    {ReplicaState::incomplete, Step::merge, ReplicaState::whole},
    {ReplicaState::whole, Step::catch_up, ReplicaState::whole},
    {ReplicaState::whole, Step::begin, ReplicaState::whole},
    {ReplicaState::empty, Step::begin, ReplicaState::whole},
};

inline ReplicaState state_of(const Replica& replica) {
  if (replica.is_set_aside) return ReplicaState::set_aside;
  if (replica.is_damaged) return ReplicaState::damaged;
  if (replica.lacks_entries) return ReplicaState::incomplete;
  return replica.has_data ? ReplicaState::whole : ReplicaState::empty;
}

inline const Transition* find_transition(ReplicaState from, Step step) {
  const auto* const found = std::ranges::find_if(
      kTransitions, [=](const Transition& one) { return one.from == from && one.step == step; });
  return found == std::end(kTransitions) ? nullptr : found;
}

inline bool may_take(const Replica& replica, Step step) {
  return find_transition(state_of(replica), step) != nullptr;
}

// True if a whole replica of a later epoch makes the rows of this one useless.
inline bool is_void(const Survey& survey, const Replica& replica) {
  const Replica* const best = survey.best_replica(replica.group);
  return best != nullptr && state_of(*best) == ReplicaState::whole &&
         raft::epoch_of(replica.last_term) < raft::epoch_of(best->last_term);
}

// Returns the next state. REQUIRES: the table has the step.
inline ReplicaState take(ReplicaState from, Step step) {
  const Transition* const transition = find_transition(from, step);
  CHECK(transition != nullptr);
  return transition->to;
}

}  // namespace keelson::recovery
