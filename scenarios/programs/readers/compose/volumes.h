// Volumes, bind mounts, tmpfs, secrets and configs.
//
// A folder that one container alone mounts is part of that container's disk, and suffers its
// faults. One that several mount is a file system outside their machines (packaged::Mount).
#pragma once

#include <map>
#include <string>

#include "scenarios/programs/readers/compose/project.h"
#include "scenarios/programs/readers/compose/replica.h"
#include "scenarios/programs/readers/images/real_files.h"
#include "sim/kernel/file_tree.h"

namespace keelson::compose {

// The files of this computer that containers mount, by their absolute paths.
using BindSources = std::map<std::string, packaged::FileTree>;

// Sets the files and mounts of each container.
Result<BindSources> mount_volumes(const Project& project, Replicas& replicas);

// A file or folder of this computer that a container mounts. The container changes only a copy.

// True for /dev/null and the other devices that every container has.
bool is_standard_device(const images::Path& path);

// Returns its names and sizes. A path that does not exist is an empty folder. Owners and times are
// left out, and modes are simplified, so that every checkout gives the same runs.
Result<packaged::FileTree> read_bind_source(const images::Path& path);

// Returns a digest of the files, without .git and without .repro files.
std::string digest_of_tree(const packaged::FileTree& tree);

}  // namespace keelson::compose
