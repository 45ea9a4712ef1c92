// `wiped_disk` removes only the data directories, if a machine names them.
#pragma once

#include <string>
#include <vector>

#include "sim/disk/disk_image.h"

namespace keelson::programs {

// Returns `current`, with all that is below the `directories` (absolute paths) as it was in
// `initial`. The directories themselves stay, like the mount points of replaced disks.
sim::DiskContent reset_directories(sim::DiskContent current, const sim::DiskContent& initial,
                                   const std::vector<std::string>& directories);

}  // namespace keelson::programs
