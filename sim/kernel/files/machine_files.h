// The files of /proc and /sys that describe the machine: one processor and 4 GiB of memory.
#pragma once

#include "sim/kernel/files/generated.h"

namespace keelson::packaged {

std::span<const FixedFile> proc_machine_files();
// Those below /proc/sys.
std::span<const FixedFile> sysctl_files();
std::span<const FixedFile> sys_files();

}  // namespace keelson::packaged
