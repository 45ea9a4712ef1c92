// Tested by tests/tools/simulate/processors_test.cc.
#include "tools/simulate/workers/processors.h"

#include <sched.h>

#include <algorithm>
#include <cstdint>
#include <fstream>
#include <thread>

namespace keelson::simulate {

namespace {

// A cgroup without a quota has "max" in version 2, and -1 in version 1.
std::optional<std::size_t> quota_of_cgroup(const std::string& folder) {
  std::int64_t quota = 0;
  std::int64_t period = 0;
  std::ifstream(folder + "/cpu.max") >> quota >> period;
  std::ifstream(folder + "/cpu.cfs_quota_us") >> quota;
  std::ifstream(folder + "/cpu.cfs_period_us") >> period;
  if (quota <= 0 || period <= 0) return std::nullopt;
  return (quota - 1) / period + 1;
}

}  // namespace

std::optional<std::size_t> processor_quota(const std::string& root) {
  std::optional<std::size_t> lowest;
  std::ifstream groups(root + "/proc/self/cgroup");
  std::string id, controllers, path;
  while (std::getline(groups, id, ':') && std::getline(groups, controllers, ':') &&
         std::getline(groups, path)) {
    const bool is_version_1 = ("," + controllers + ",").find(",cpu,") != std::string::npos;
    if (!is_version_1 && !controllers.empty()) continue;
    const std::string mount = root + (is_version_1 ? "/sys/fs/cgroup/cpu" : "/sys/fs/cgroup");
    // A container may see the host's path, while its own cgroup is at the top of the mount.
    for (std::size_t end = path.size(); end != std::string::npos; end = path.rfind('/')) {
      path.resize(end);
      const auto quota = quota_of_cgroup(mount + path);
      if (quota && (!lowest || *quota < *lowest)) lowest = quota;
    }
  }
  return lowest;
}

std::size_t usable_processors() {
  std::size_t cores = std::max(1u, std::thread::hardware_concurrency());
  cpu_set_t allowed;
  if (sched_getaffinity(0, sizeof allowed, &allowed) == 0) cores = CPU_COUNT(&allowed);
  return std::min(cores, processor_quota().value_or(cores));
}

}  // namespace keelson::simulate
