// The root directories of /proc, /sys and /sys/fs/cgroup.
#pragma once

#include "sim/kernel/files/inode.h"

namespace keelson::packaged {

InodePtr make_proc(Volume& volume);
InodePtr make_sys(Volume& volume);
InodePtr make_cgroup(Volume& volume);

}  // namespace keelson::packaged
