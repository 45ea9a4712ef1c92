// Tested by tests/sim/kernel/files_test.cc.
#include <fmt/format.h>

#include <memory>
#include <string>
#include <string_view>

#include "sim/kernel/files/files.h"
#include "sim/kernel/kernel.h"

namespace keelson::packaged {

namespace {

struct Fixed {
  std::string_view path;
  std::string_view content;
};

// One processor and 4 GiB of memory, as sysinfo() says too.
constexpr Fixed kFixed[] = {
    {"/etc/resolv.conf", ""},
    {"/etc/nsswitch.conf", "passwd: files\ngroup: files\nhosts: files\n"},
    {"/proc/sys/net/core/somaxconn", "4096\n"},
    {"/proc/sys/vm/overcommit_memory", "1\n"},
    {"/proc/sys/kernel/osrelease", "6.1.0\n"},
    {"/proc/sys/kernel/random/boot_id", "00000000-0000-4000-8000-000000000000\n"},
    {"/proc/meminfo",
     "MemTotal:        4194304 kB\nMemFree:         3145728 kB\nMemAvailable:    3145728 kB\n"},
    {"/proc/cpuinfo", "processor\t: 0\nvendor_id\t: GenuineIntel\ncpu cores\t: 1\n\n"},
    {"/proc/stat", "cpu  0 0 0 0 0 0 0 0 0 0\ncpu0 0 0 0 0 0 0 0 0 0 0\n"},
    {"/proc/loadavg", "0.00 0.00 0.00 1/100 100\n"},
    {"/proc/filesystems", "nodev\tproc\n\text4\n"},
    {"/proc/self/mountinfo", "1 0 8:1 / / rw - ext4 /dev/sda1 rw\n"},
    {"/proc/self/mounts", "/dev/sda1 / ext4 rw 0 0\n"},
    {"/proc/mounts", "/dev/sda1 / ext4 rw 0 0\n"},
    {"/proc/self/cgroup", "0::/\n"},
    {"/proc/self/smaps", ""},
    {"/proc/self/limits", ""},
    {"/sys/devices/system/cpu/online", "0\n"},
    {"/sys/devices/system/cpu/possible", "0\n"},
    {"/sys/kernel/mm/transparent_hugepage/enabled", "always madvise [never]\n"},
    {"/sys/kernel/mm/transparent_hugepage/hpage_pmd_size", "2097152\n"},
    {"/sys/devices/system/clocksource/clocksource0/current_clocksource", "tsc\n"},
};

std::string hosts_file(const posix::Surroundings& around) {
  std::string text = "127.0.0.1 localhost\n";
  for (const auto& [address, host] : around.hosts) text += fmt::format("{} {}\n", address, host);
  return text;
}

// Programs ask here for how much memory they have.
std::string stat_file(const Process& process) {
  constexpr int kResidentPages = 2560;
  std::string text = fmt::format("{} (program) S {} {} {} 0 -1 0", process.id, process.parent,
                                 process.group, process.session);
  constexpr int kFields = 52, kGiven = 9, kResident = 24;
  for (int field = kGiven + 1; field <= kFields; ++field) {
    text += fmt::format(" {}", field == kResident ? kResidentPages : 0);
  }
  return text + "\n";
}

}  // namespace

std::unique_ptr<std::string> made_up_file(const Process& process, const std::string& path) {
  const auto give = [](std::string text) { return std::make_unique<std::string>(std::move(text)); };
  std::string_view known = path;
  std::string of_self;
  const std::string own = fmt::format("/proc/{}/", process.id);
  if (known.starts_with(own)) known = of_self = "/proc/self/" + path.substr(own.size());
  for (const auto& [fixed, content] : kFixed) {
    if (fixed == known) return give(std::string(content));
  }
  if (known == "/etc/hosts") return give(hosts_file(process.kernel.surroundings));
  if (known == "/etc/hostname" || known == "/proc/sys/kernel/hostname") {
    return give(process.kernel.surroundings.host + "\n");
  }
  if (known == "/proc/self/stat") return give(stat_file(process));
  if (known == "/proc/self/statm") return give("2560 2560 0 0 0 0 0\n");
  if (known == "/proc/self/status") {
    return give(fmt::format("Name:\tprogram\nPid:\t{}\nPPid:\t{}\nThreads:\t1\n", process.id,
                            process.parent));
  }
  return nullptr;
}

}  // namespace keelson::packaged
