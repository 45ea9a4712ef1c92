// Finds the site of a system call.
#pragma once

#include <optional>
#include <string_view>

#include "sim/kernel/core/calls.h"
#include "sim/kernel/observer.h"

namespace keelson::packaged {

// A call has a site if it changes or syncs a file or a name, locks or unlocks a file, unmaps
// memory, or exchanges data with another machine. Call this before the handler.
std::optional<Site> site_of(Thread& thread, const Arguments& call);

// No disk is behind these files, so their calls cannot fail like a disk's, and keep no state.
bool is_kernel_file(std::string_view path);

}  // namespace keelson::packaged
