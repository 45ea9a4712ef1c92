// The text of the regular files in /proc/PID and /proc/PID/task/TID.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/bytes.h"
#include "sim/kernel/tracing/outcome.h"

namespace keelson::packaged {

class Process;
class Thread;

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
