// The number of processors that the tester may use, which sets its default number of workers.
#pragma once

#include <cstddef>
#include <optional>
#include <string>

namespace keelson::simulate {

// Returns the cores that this process may run on, or its container's share if that is less.
std::size_t usable_processors();

// Returns the lowest quota of this process's cgroup and of those above it, in processors and
// rounded up. The files of /proc and /sys are read below `root`.
std::optional<std::size_t> processor_quota(const std::string& root = "");

}  // namespace keelson::simulate
