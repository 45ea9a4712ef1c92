// The files and directories that a scenario puts on a machine. They take no time, no fault strikes
// while they are written, and they are durable.
#pragma once

#include <map>
#include <string>

#include "sim/kernel/files/mounts.h"

namespace keelson::packaged {

// Writes those in memory at every start, and those on the disk if it has never had them.
void provide_files(Mounts& mounts, const std::map<std::string, Bytes>& files,
                   const std::map<std::string, std::uint32_t>& modes);

// Finds the directory, or creates it and its parents. Every user may use it.
Outcome provide_directory(Mounts& mounts, const std::string& path, LinkPtr& directory);

// Finds or creates the directory or file that a volume is to cover. Null: there can be none.
LinkPtr provide_mount_point(Mounts& mounts, const std::string& path, bool is_directory);

}  // namespace keelson::packaged
