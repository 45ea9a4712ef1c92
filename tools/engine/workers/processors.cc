// Tested by tests/tools/simulate/processors_test.cc.
#include "tools/engine/workers/processors.h"

#include <sched.h>

#include <algorithm>
#include <cstdint>
#include <cstdlib>
#include <fstream>
#include <thread>

namespace keelson::simulate {

namespace {

// A cgroup without a quota has "max" in version 2, and -1 in version 1.
std::optional<std::uint64_t> quota_of_cgroup(const std::string& folder) {
  std::int64_t quota = 0;
  std::int64_t period = 0;
  std::ifstream(folder + "/cpu.max") >> quota >> period;
  std::ifstream(folder + "/cpu.cfs_quota_us") >> quota;
  std::ifstream(folder + "/cpu.cfs_period_us") >> period;
  if (quota <= 0 || period <= 0) return std::nullopt;
  return (quota - 1) / period + 1;
}

std::optional<std::uint64_t> memory_of_cgroup(const std::string& folder) {
  std::uint64_t bytes = 0;
  std::ifstream(folder + "/memory.max") >> bytes;
  std::ifstream(folder + "/memory.limit_in_bytes") >> bytes;
  return bytes == 0 ? std::nullopt : std::optional(bytes);
}

std::optional<std::uint64_t> lowest_of_cgroups(
    const std::string& root, const std::string& controller,
    std::optional<std::uint64_t> (*limit_of)(const std::string& folder)) {
  const std::string listed = "," + controller + ",";
  const std::string mount_of_version_2 = root + "/sys/fs/cgroup";
  const std::string mount_of_version_1 = mount_of_version_2 + "/" + controller;
  std::optional<std::uint64_t> lowest;
  std::ifstream groups(root + "/proc/self/cgroup");
  std::string id, controllers, path;
  while (std::getline(groups, id, ':') && std::getline(groups, controllers, ':') &&
         std::getline(groups, path)) {
    const bool is_version_1 = ("," + controllers + ",").find(listed) != std::string::npos;
    if (!is_version_1 && !controllers.empty()) continue;
    const std::string& mount = is_version_1 ? mount_of_version_1 : mount_of_version_2;
    // A container may see the host's path, while its own cgroup is at the top of the mount.
    for (std::size_t end = path.size(); end != std::string::npos; end = path.rfind('/')) {
      path.resize(end);
      const auto limit = limit_of(mount + path);
      if (limit && (!lowest || *limit < *lowest)) lowest = limit;
    }
  }
  return lowest;
}

}  // namespace

std::optional<std::size_t> processor_quota(const std::string& root) {
  return lowest_of_cgroups(root, "cpu", quota_of_cgroup);
}

std::optional<std::uint64_t> usable_memory(const std::string& root) {
  const std::optional<std::uint64_t> limit = lowest_of_cgroups(root, "memory", memory_of_cgroup);
  std::ifstream info(root + "/proc/meminfo");
  std::uint64_t kibibytes = 0;
  for (std::string word; info >> word;) {
    if (word == "MemAvailable:" && info >> kibibytes)
      return std::min(kibibytes << 10, limit.value_or(UINT64_MAX));
  }
  return limit;
}

std::size_t default_workers() {
  constexpr std::uint64_t kBytesOfWorker = 512 << 20;
  // A gate has up to three pools, and their pipes must fit the usual limit of 1024 descriptors.
  constexpr std::uint64_t kMost = 128;
  const char* const at_once = std::getenv("KEELSON_SHARDS_AT_ONCE");
  const std::uint64_t shards =
      at_once == nullptr ? 1 : std::max(1UL, std::strtoul(at_once, nullptr, 10));
  const std::uint64_t by_memory = usable_memory().value_or(UINT64_MAX) / kBytesOfWorker / shards;
  const std::uint64_t by_processors = (usable_processors() - 1) / shards + 1;
  return std::clamp<std::uint64_t>(std::min(by_processors, by_memory), 1, kMost);
}

std::size_t usable_processors() {
  std::size_t cores = std::max(1u, std::thread::hardware_concurrency());
  cpu_set_t allowed;
  if (sched_getaffinity(0, sizeof allowed, &allowed) == 0) cores = CPU_COUNT(&allowed);
  return std::min(cores, processor_quota().value_or(cores));
}

}  // namespace keelson::simulate
