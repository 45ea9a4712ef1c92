// StateStore::SetAside: a damaged state that the node no longer works with.
//
// It may be the last copy, so it stays, with all large values, until release() says that it is
// replaced. The empty file UNREPLACED marks that time. Its files are named *.damaged. A second
// state that is set aside meanwhile is named *.damaged-again, and is never read.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "core/state/state_store.h"

namespace keelson::kv {

struct GroupRow;

// All functions but is_kept() and keep() suspend. Errors: io_error, no_space, corrupt.
class StateStore::SetAside {
 public:
  explicit SetAside(Parts& parts) : parts_(parts) {}

  static Result<void> rename_files(Env& env, const std::string& folder, Deadline deadline);
  // Ends a rename_files() that a crash has interrupted. Returns true if a state is to be kept.
  static Result<bool> finish_renaming(Env& env, const std::string& folder, Deadline deadline);

  void keep();
  bool is_kept() const { return is_kept_; }
  // Its large values are freed soon, and its database when a snapshot needs the space.
  Result<void> release();
  // Returns the space that its database and its readable rows' large values take.
  Result<std::uint64_t> disk_bytes();

  // --- for a recovery (core/recovery/salvage.h) ---

  // Returns the groups that it has. There are none if it is not kept, or cannot be opened.
  std::set<GroupId> groups();
  // Makes the group's readable rows its state. REQUIRES: nothing is applied to it meanwhile.
  Result<void> salvage(GroupId group);
  // Returns the ranges in which a salvaged group lacks rows, or nothing for any other group. They
  // are kept in a row until end_salvage(), so that a restart does not make the group look whole.
  std::optional<std::vector<KeyRange>> missing(GroupId group);
  void end_salvage(GroupId group);
  // Adds another replica's row to a salvaged group, unless it has a later version of it.
  Result<void> add_row(GroupId group, const Row& row);

 private:
  Result<void> install(GroupId group, const GroupRow& row,
                       const std::function<Result<void>()>& more);

  Parts& parts_;
  bool is_kept_ = false;
  std::optional<std::set<GroupId>> groups_;
  std::optional<std::uint64_t> disk_bytes_;
};

}  // namespace keelson::kv
