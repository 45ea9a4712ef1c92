// The data directories that a restore is making. Each is marked (tools/common/restore_marks.h) from
// add() until keep(), however the process ends. A later restore takes such a directory over.
#pragma once

#include <map>
#include <memory>
#include <string>

#include "core/base/result.h"
#include "core/raft/types.h"
#include "net/descriptor.h"
#include "tools/common/restore_marks.h"

namespace keelson::ctl {

class NewDirectories {
 public:
  // Errors: invalid_argument (the directory has other files, or is being restored), io_error.
  Result<void> add(NodeId node, const std::string& directory);
  // Returns the empty folder that the caller is to fill.
  std::string temporary(NodeId node) const { return places_.at(node).temporary; }

  Result<void> keep();
  // Frees the space of a restore that has failed, and leaves the marks.
  void give_up();
  // Also removes the marks that this object has made, for a command that was refused.
  void withdraw();

 private:
  struct Place {
    RestoreMarks marks;
    std::filesystem::path temporary;
    bool was_marked = false;
    std::unique_ptr<Descriptor> lock;
  };

  std::map<NodeId, Place> places_;
};

}  // namespace keelson::ctl
