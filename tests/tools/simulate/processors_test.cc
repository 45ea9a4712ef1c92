// The default number of workers follows a container's limits.
#include "tools/engine/workers/processors.h"

#include <gtest/gtest.h>
#include <sched.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <map>

namespace keelson::simulate {
namespace {

std::optional<std::size_t> quota_with(const std::string& groups,
                                      const std::map<std::string, std::string>& files,
                                      decltype(&processor_quota) read = processor_quota) {
  const std::filesystem::path root = testing::TempDir() + "cgroups-" + std::to_string(getpid());
  const auto write = [&](const std::string& path, const std::string& text) {
    std::filesystem::create_directories((root / path).parent_path());
    std::ofstream(root / path) << text << '\n';
  };
  write("proc/self/cgroup", groups);
  write("proc/meminfo", "MemTotal: 9 kB\nMemAvailable:   4 kB");
  for (const auto& [path, text] : files) write("sys/fs/cgroup/" + path, text);
  const auto quota = read(root);
  std::filesystem::remove_all(root);
  return quota;
}

TEST(ProcessorsTest, TheLowestQuotaCountsAndIsRoundedUp) {
  EXPECT_EQ(quota_with("0::/", {{"cpu.max", "200000 100000"}}), 2u);
  EXPECT_EQ(quota_with("0::/", {{"cpu.max", "1000 100000"}}), 1u);
  EXPECT_EQ(quota_with("0::/a/b:c", {{"a/cpu.max", "250 100"}, {"a/b:c/cpu.max", "800 100"}}), 3u);
  EXPECT_EQ(quota_with("3:cpuset:/\n2:cpu,cpuacct:/docker/1f\n0::/",
                       {{"cpu/cpu.cfs_quota_us", "400000"}, {"cpu/cpu.cfs_period_us", "100000"}}),
            4u);
}

TEST(ProcessorsTest, AnUnlimitedOrUnreadableCgroupHasNoQuota) {
  for (const char* const text : {"max 100000", "", "100 0"}) {
    EXPECT_FALSE(quota_with("0::/", {{"cpu.max", text}})) << text;
  }
  EXPECT_FALSE(
      quota_with("1:cpu:/", {{"cpu/cpu.cfs_quota_us", "-1"}, {"cpu/cpu.cfs_period_us", "100"}}));
  EXPECT_FALSE(quota_with("", {}));
}

TEST(ProcessorsTest, MemoryIsTheLeastOfTheMachineAndItsCgroups) {
  EXPECT_EQ(quota_with("0::/", {{"memory.max", "max"}}, usable_memory), 4096u);
  EXPECT_EQ(quota_with("0::/", {{"memory.max", "9000"}}, usable_memory), 4096u);
  EXPECT_EQ(quota_with("0::/a/b", {{"a/memory.max", "1000"}}, usable_memory), 1000u);
  EXPECT_EQ(quota_with("4:memory:/c", {{"memory/memory.limit_in_bytes", "7"}}, usable_memory), 7u);
}

TEST(ProcessorsTest, OnlyTheAllowedCoresCount) {
  cpu_set_t before;
  cpu_set_t one = {};
  ASSERT_EQ(sched_getaffinity(0, sizeof before, &before), 0);
  CPU_SET(sched_getcpu(), &one);
  ASSERT_EQ(sched_setaffinity(0, sizeof one, &one), 0);
  EXPECT_EQ(usable_processors(), 1u);
  EXPECT_EQ(default_workers(), 1u);
  ASSERT_EQ(sched_setaffinity(0, sizeof before, &before), 0);
}

}  // namespace
}  // namespace keelson::simulate
