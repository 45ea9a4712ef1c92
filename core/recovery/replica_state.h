// The states of a replica, and the steps by which a recovery brings it into the new epoch.
// After each step, participant.cc looks at the replica again, and asserts follows_tables().
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>

#include "core/recovery/survey.h"

namespace keelson::recovery {

// A disk can damage a replica at any moment. A recovery changes it as the tables below say.
enum class ReplicaState : std::uint8_t {
  empty,       // It has no rows.
  whole,       // Its state and its log can be read.
  incomplete,  // Its state lacks an entry that its log cannot read.
  damaged,     // Pages of its state cannot be read, and the node still uses it.
  set_aside,   // Its rows are in a state that the node no longer uses (salvage.h).
};

// A replica has one of these beside its state.
enum class Standing : std::uint8_t {
  current,  // Its log is of the latest epoch that it has heard of.
  sealed,   // It has left the epoch of its log.
  voided,   // It is sealed, and a leader of the later epoch will overwrite it with a snapshot.
};

enum class Step : std::uint8_t { restart, seal, merge, catch_up, begin };

template <typename State>
struct Transition {
  State from;
  Step step;
  State to;
};

// A seal leaves the other states to the repairs, which may make them whole at any moment. The
// restart ends the process, so only the next plan sees its outcome.
inline constexpr Transition<ReplicaState> kTransitions[] = {
    {ReplicaState::damaged, Step::restart, ReplicaState::set_aside},
    {ReplicaState::whole, Step::seal, ReplicaState::whole},
    {ReplicaState::set_aside, Step::merge, ReplicaState::whole},
    {ReplicaState::incomplete, Step::merge, ReplicaState::whole},
    {ReplicaState::whole, Step::catch_up, ReplicaState::whole},
    {ReplicaState::whole, Step::begin, ReplicaState::whole},
    {ReplicaState::empty, Step::begin, ReplicaState::whole},
};

// A void replica takes part in no step, until a later recovery seals it again.
inline constexpr Transition<Standing> kChangesOfStanding[] = {
    {Standing::current, Step::seal, Standing::sealed},
    {Standing::sealed, Step::seal, Standing::sealed},
    {Standing::voided, Step::seal, Standing::sealed},
    {Standing::sealed, Step::merge, Standing::sealed},
    {Standing::sealed, Step::catch_up, Standing::sealed},
    {Standing::sealed, Step::begin, Standing::current},
};

inline ReplicaState state_of(const Replica& replica) {
  if (replica.is_set_aside) return ReplicaState::set_aside;
  if (replica.is_damaged) return ReplicaState::damaged;
  if (replica.lacks_entries) return ReplicaState::incomplete;
  return replica.has_data ? ReplicaState::whole : ReplicaState::empty;
}

inline Standing standing_of(const Replica& replica, bool has_leader) {
  if (raft::epoch_of(replica.last_term) >= raft::epoch_of(replica.term)) return Standing::current;
  return has_leader ? Standing::voided : Standing::sealed;
}

// Returns nothing if the table has no such step.
template <typename State, std::size_t kRows>
std::optional<State> outcome_in(const Transition<State> (&table)[kRows], State from, Step step) {
  const auto* const found = std::ranges::find_if(
      table, [=](const Transition<State>& one) { return one.from == from && one.step == step; });
  return found == std::end(table) ? std::nullopt : std::optional(found->to);
}

inline bool may_take(const Replica& replica, Step step) {
  return outcome_in(kTransitions, state_of(replica), step).has_value();
}

// True if a whole replica of a later epoch makes the rows of this one useless.
inline bool is_void(const Survey& survey, const Replica& replica) {
  const Replica* const best = survey.best_replica(replica.group);
  return best != nullptr && state_of(*best) == ReplicaState::whole &&
         raft::epoch_of(replica.last_term) < raft::epoch_of(best->last_term);
}

// A node has seen this of its own replica.
struct Look {
  Replica replica;
  bool has_leader = false;
};

// True if a step towards `epoch` has had the outcome that the tables name. Also true if something
// else may have changed the replica: its disk, a later recovery, or the new epoch's leader.
inline bool follows_tables(const Look& before, Step step, raft::Epoch epoch, const Look& after) {
  const Replica& now = after.replica;
  const Standing standing = standing_of(now, after.has_leader);
  const bool has_begun = raft::epoch_of(now.last_term) >= epoch;
  if (now.is_damaged || now.applied == raft::LogIndex() || raft::epoch_of(now.term) > epoch ||
      standing == Standing::voided || (has_begun && step != Step::begin)) {
    return true;
  }
  const auto due_state = outcome_in(kTransitions, state_of(before.replica), step);
  const auto due_standing =
      outcome_in(kChangesOfStanding, standing_of(before.replica, before.has_leader), step);
  return (!due_state || *due_state == state_of(now)) &&
         (!due_standing || *due_standing == standing);
}

}  // namespace keelson::recovery
