// The processors and the memory that the tester may use, which set its default number of workers.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

namespace keelson::simulate {

// Returns one for each usable processor, as far as the memory allows, and at least 1. If
// KEELSON_SHARDS_AT_ONCE is set, this process takes only its share.
std::size_t default_workers();

// Returns the cores that this process may run on, or its container's share if that is less.
std::size_t usable_processors();

// The next two read the files of /proc and /sys below `root`.

// Returns the lowest quota of this process's cgroup and of those above it, in processors and
// rounded up.
std::optional<std::size_t> processor_quota(const std::string& root = "");

// Returns the bytes that are available on the machine, or the lowest limit of those cgroups.
std::optional<std::uint64_t> usable_memory(const std::string& root = "");

}  // namespace keelson::simulate
