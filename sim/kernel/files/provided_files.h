// The files and directories that a scenario puts on a machine. They take no time, no fault strikes
// while they are written, and they are durable. They replace what the root folder has in their
// way. An error names the path and the cause.
#pragma once

#include <string>

#include "core/base/result.h"
#include "sim/kernel/files/mounts.h"

namespace keelson::packaged {

// Writes those in memory at every start, and those on the disk if it has never had them.
Result<void> provide_files(Mounts& mounts, const Program& program);

// Finds the directory, or creates it and its parents. Every user may use it.
Outcome provide_directory(Mounts& mounts, const std::string& path, LinkPtr& directory);

// Finds or creates the directory or file that a volume is to cover.
Result<LinkPtr> provide_mount_point(Mounts& mounts, const std::string& path, bool is_directory);

// A failed disk gives io_error, and may work at the next start. The rest is invalid_argument.
ErrorCode code_of_setup_error(Outcome error);

}  // namespace keelson::packaged
