// Second copies of the small files without which a node does not start: IDENTITY, GROUPS and SHAPE.
// They lie in the folder of core/storage/wal_outline.h.
//
// A file that is whole always counts, because releases up to 0.7.0 change it without its copy.
#pragma once

#include "core/runtime/env.h"

namespace keelson {

// Puts the copy in the place of each file that is damaged or missing. Errors: io_error, no_space.
Result<void> restore_small_files(Env& env, Deadline deadline);

// Brings the copies up to date. A full disk is left without them. Errors: io_error.
Result<void> copy_small_files(Disk& disk, Deadline deadline);
// Does the same for one file. Its writer calls this after each change.
Result<void> copy_small_file(Disk& disk, const std::string& name, Deadline deadline);

}  // namespace keelson
