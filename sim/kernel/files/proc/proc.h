// The root directories of /proc, /sys and /sys/fs/cgroup, and the files of each process in /proc.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/bytes.h"
#include "sim/kernel/files/inode.h"
#include "sim/kernel/tracing/outcome.h"

namespace keelson::packaged {

InodePtr make_proc(Volume& volume);
InodePtr make_sys(Volume& volume);
InodePtr make_cgroup(Volume& volume);

class Process;
class Thread;

// The text of the regular files in /proc/PID and /proc/PID/task/TID.

// "stat", "status", "cmdline", "maps" and so on. Links, "fd" and mounts belong to the file system.
std::vector<std::string> process_file_names();
// `thread` is null for the process as a whole. Returns nothing for an unknown name.
std::optional<std::string> process_file(const Process& process, const Thread* thread,
                                        std::string_view name);
// True for those that a program may write.
bool is_process_setting(std::string_view name);
// Works like write(). `thread` is the one that the file describes, or null if that has ended.
Outcome change_process_setting(const Thread& writer, Process& process, Thread* thread,
                               std::string_view name, BytesView text);

}  // namespace keelson::packaged
