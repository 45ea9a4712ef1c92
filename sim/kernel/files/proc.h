// The root directories of /proc and /sys.
#pragma once

#include "sim/kernel/files/inode.h"

namespace keelson::packaged {

InodePtr make_proc(Volume& volume);
InodePtr make_sys(Volume& volume);

}  // namespace keelson::packaged
