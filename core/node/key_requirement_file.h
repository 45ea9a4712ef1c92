// The file by which a data directory says that its cluster requires access keys. A node writes it
// (key_requirement.h), and so does a restore.
#pragma once

#include "core/placement/checked_file.h"

namespace keelson {

// Only the file's presence counts, so that damage to it cannot open the node.
inline placement::CheckedFile key_requirement_file() {
  return {"KEYS_REQUIRED", "keelson keys required 1\n"};
}

}  // namespace keelson
