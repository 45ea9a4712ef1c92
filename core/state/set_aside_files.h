// SetAsideFiles: the files of the states that were set aside. For the state store alone.
//
// The first one is named *.damaged, and the empty file UNREPLACED says that it is still needed. Its
// successor may be damaged before it has all groups. That one is named *.damaged-2, and so on. Each
// group is read from the state in which it has come furthest.
//
// A replaced state may have rows that a recovery has given up. It is then held under the name
// *.unaccepted, which no recovery reads and no snapshot removes.
#pragma once

#include <list>
#include <map>
#include <string>

#include "core/state/damaged_database.h"
#include "core/state/set_aside_state.h"

namespace keelson::kv {

// Calls that return a Result suspend. Errors: io_error, no_space.
class SetAsideFiles {
 public:
  struct State {
    State(Env& env, Pacer& pacer, std::uint64_t large_bytes) : database(env, pacer, large_bytes) {}

    DamagedDatabase database;
    std::string suffix;
  };

  // Renames the files of the state that is in use.
  static Result<void> add(Env& env, const std::string& folder, Deadline deadline);
  // Completes an add() or a hold() that a crash has interrupted.
  static Result<OldStates> finish_adding(Env& env, const std::string& folder, Deadline deadline);
  // Removes all but the first state, which stays until its space is needed.
  static Result<void> release(Disk& disk, const std::string& folder);
  // Renames all states, before release(). A state that is held already stays in their place.
  static Result<void> hold(Disk& disk, const std::string& folder);
  static Result<void> remove_held(Disk& disk, const std::string& folder);

  // The references outlive this object.
  Result<void> open(Env& env, Pacer& pacer, const std::string& folder, std::uint64_t large_bytes);

  std::list<State>& states() { return states_; }
  const std::map<GroupId, const State*>& sources() const { return sources_; }

 private:
  Result<void> take_groups_of(State& state);

  std::list<State> states_;
  std::map<GroupId, const State*> sources_;
};

}  // namespace keelson::kv
