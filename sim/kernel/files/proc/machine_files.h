// The files of /proc and /sys that describe the machine.
#pragma once

#include <string>

#include "core/runtime/clock.h"
#include "sim/kernel/files/proc/generated.h"
#include "sim/kernel/resources.h"

namespace keelson::packaged {

std::span<const FixedFile> proc_machine_files();
// Those below /proc/sys.
std::span<const FixedFile> sysctl_files();
// Those of /proc/1 on a machine where no program is process 1.
std::span<const FixedFile> init_files();
// Those of /sys that every machine has.
std::span<const FixedFile> sys_files();
// Returns the directory /sys, which also has files for each processor.
Generated sys_directory(const Resources& resources);
// Those of /sys/fs/cgroup. The whole machine is one group, as a container is.
std::span<const FixedFile> cgroup_files();

// Returns a text such as "0-3,8".
std::string list_of_processors(const ProcessorSet& set);
// Returns the time that all processes have used since the machine started.
Duration used_processor_time(const Kernel& kernel);
// Returns the fields that /proc/diskstats and /sys/block/sda/stat have for the disk.
std::string disk_statistics(Kernel& kernel);

}  // namespace keelson::packaged
