// Opening files by their paths.
#pragma once

#include "sim/kernel/files/walk.h"

namespace keelson::packaged {

// Works like openat(), without making a descriptor. Suspends.
Outcome open_path(Thread& thread, int directory, const std::string& path, int flags, mode_t mode,
                  std::shared_ptr<Description>& opened);

}  // namespace keelson::packaged
