// Says what a system call is about to do to which file.
#pragma once

#include <optional>

#include "sim/kernel/caller.h"
#include "sim/kernel/core/calls.h"

namespace keelson::packaged {

// Returns nothing unless the call changes or syncs a file. Call it before the call's handler.
std::optional<FileCall> file_call_of(Thread& thread, const Arguments& call);

}  // namespace keelson::packaged
