// GroupFile: the file GROUPS in a node's data directory. It lists the groups that the planner has
// created, so that a node can start them without the default group.
//
// It is a CheckedFile with the first line "keelson groups 1". Its content is encode() of
// core/placement/messages.h. A node that has added no group has no such file.
#pragma once

#include <vector>

#include "core/placement/directory.h"
#include "core/runtime/disk.h"

namespace keelson::placement {

class GroupFile {
 public:
  // `disk` outlives this object.
  explicit GroupFile(Disk& disk) : disk_(disk) {}

  // Reads the file, if there is one. Errors: corrupt, io_error, invalid_argument (a later version).
  Result<void> open(Deadline deadline);
  // Adds the group to the file, atomically and durably. Errors: io_error, no_space.
  Result<void> append(const NewGroup& group, Deadline deadline);
  // Deletes the file. A recovered cluster is founded with all its groups. Errors: io_error.
  Result<void> remove(Deadline deadline);

  const std::vector<NewGroup>& groups() const { return groups_; }

 private:
  Disk& disk_;
  std::vector<NewGroup> groups_;
};

}  // namespace keelson::placement
