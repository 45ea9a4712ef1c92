// A file that moves between directories never loses both of its names.
//
// Each directory of a simulated disk is made durable by itself, so the removal of the old name
// could survive a power loss without the new name. A journaling file system rules that out, and
// Linux programs rely on it. The rule here: a file or directory that has had a durable name keeps a
// name for as long as programs see one. It holds for the files of the simulated kernel only.
#pragma once

#include <functional>

#include "sim/disk/disk_image.h"

namespace keelson::sim {

// Makes the new names durable of all that loses a durable name when `directory` is synced.
void keep_moved_files_before_sync(DirectoryImage& root, const DirectoryImage& directory);

// Calls lose_power(), and gives each file that is left without a name its latest one. It calls
// lose_power() again for what such a file has pending.
void keep_moved_files_in(DirectoryImage& root, const std::function<void()>& lose_power);

}  // namespace keelson::sim
