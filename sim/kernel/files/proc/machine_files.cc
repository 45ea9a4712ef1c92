// Tested by tests/sim/kernel/both/proc_checks.py and tests/scenarios/programs/test_resources.py.
#include "sim/kernel/files/proc/machine_files.h"

#include <fmt/format.h>
#include <sys/sysmacros.h>

#include <algorithm>
#include <deque>
#include <set>
#include <tuple>

#include "core/base/check.h"
#include "sim/kernel/core/kernel.h"
#include "sim/kernel/core/memory_use.h"
#include "sim/kernel/files/aio_context.h"
#include "sim/kernel/files/file_system.h"
#include "sim/kernel/files/mounts.h"
#include "sim/kernel/files/open_file.h"
#include "sim/machine.h"

namespace keelson::packaged {

namespace {

constexpr Duration kUserTick = std::chrono::milliseconds(10);

Duration idle_time(Kernel& kernel) {
  const Duration all = kernel.clocks.now_by(CLOCK_BOOTTIME) * kernel.resources.processors;
  return std::max(all - used_processor_time(kernel), Duration(0));
}

std::string proc_uptime(Kernel& kernel) {
  const std::int64_t up = kernel.clocks.now_by(CLOCK_BOOTTIME) / kUserTick;
  const std::int64_t idle = idle_time(kernel) / kUserTick;
  return fmt::format("{}.{:02} {}.{:02}\n", up / 100, up % 100, idle / 100, idle % 100);
}

std::string proc_stat(Kernel& kernel) {
  const std::uint32_t processors = kernel.resources.processors;
  const std::int64_t used = used_processor_time(kernel) / kUserTick,
                     idle = idle_time(kernel) / kUserTick;
  std::string text = fmt::format("cpu  {} 0 0 {} 0 0 0 0 0 0\n", used, idle);
  for (std::uint32_t i = 0; i < processors; ++i) {
    text += fmt::format("cpu{} {} 0 0 {} 0 0 0 0 0 0\n", i, used / processors, idle / processors);
  }
  const Duration boot = kernel.clocks.now_by(CLOCK_REALTIME) - kernel.clocks.now_by(CLOCK_BOOTTIME);
  return text + fmt::format(
                    "intr 0\nctxt 0\nbtime {}\nprocesses {}\nprocs_running 1\nprocs_blocked 0\n"
                    "softirq 0 0 0 0 0 0 0 0 0 0 0\n",
                    boot / std::chrono::seconds(1), kernel.processes().size());
}

std::string proc_cpuinfo(Kernel& kernel) {
  std::string text;
  for (std::uint32_t i = 0; i < kernel.resources.processors; ++i) {
    text += fmt::format(
        "processor\t: {0}\nvendor_id\t: GenuineIntel\ncpu family\t: 6\nmodel\t\t: 85\n"
        "model name\t: Simulated processor\ncpu MHz\t\t: 3000.000\ncache size\t: 1024 KB\n"
        "physical id\t: 0\nsiblings\t: {1}\ncore id\t\t: {0}\ncpu cores\t: {1}\n"
        "flags\t\t: fpu tsc cx8 cmov mmx fxsr sse sse2 ssse3 cx16 sse4_1 sse4_2 popcnt lm\n"
        "bogomips\t: 6000.00\n\n",
        i, kernel.resources.processors);
  }
  return text;
}

std::uint64_t free_memory(Kernel& kernel) {
  const std::uint64_t total = kernel.resources.memory_bytes();
  return total - std::min(total, used_memory(kernel, &MemoryUse::present));
}

std::string proc_meminfo(Kernel& kernel) {
  const std::uint64_t total = kernel.resources.memory_bytes(), free = free_memory(kernel);
  const std::uint64_t used = total - free;
  // clang-format off
  const std::pair<std::string_view, std::uint64_t> sizes[] = {
      {"MemTotal:", total}, {"MemFree:", free}, {"MemAvailable:", free}, {"Buffers:", 0},
      {"Cached:", 0}, {"SwapCached:", 0}, {"Active:", used}, {"Inactive:", 0},
      {"Active(anon):", used}, {"Inactive(anon):", 0}, {"Active(file):", 0}, {"Inactive(file):", 0},
      {"SwapTotal:", 0}, {"SwapFree:", 0}, {"Dirty:", 0}, {"Writeback:", 0}, {"AnonPages:", used},
      {"Mapped:", 0}, {"Shmem:", 0}, {"Slab:", 0}, {"SReclaimable:", 0}, {"SUnreclaim:", 0},
      {"CommitLimit:", total / 2}, {"Committed_AS:", used}, {"AnonHugePages:", 0}};
  // clang-format on
  std::string text;
  for (const auto& [name, bytes] : sizes) text += fmt::format("{:16}{:8} kB\n", name, bytes >> 10);
  return text + "HugePages_Total:       0\nHugePages_Free:        0\nHugepagesize:       2048 kB\n";
}

std::string proc_vmstat(Kernel& kernel) {
  return fmt::format(
      "nr_free_pages {}\npgpgin 0\npgpgout {}\npswpin 0\npswpout 0\npgfault 0\npgmajfault 0\n"
      "oom_kill {}\n",
      free_memory(kernel) / kPageBytes, kernel.files().mounts().disk().written_bytes >> 10,
      kernel.counts.kills_for_memory);
}

std::string proc_loadavg(Kernel& kernel) {
  return fmt::format("0.00 0.00 0.00 1/{} {}\n", kernel.thread_count(),
                     kernel.processes().rbegin()->first);
}

// The partitions share the disk, so each shows the figures of the whole.
std::string for_each_block_device(Kernel& kernel, const auto& line) {
  std::string text = line(8U, 0U, "sda");
  for (const auto& [name, top] : kernel.files().mounts().partitions()) {
    text += line(major(top->inode->device), minor(top->inode->device), name);
  }
  return text;
}

std::string proc_diskstats(Kernel& kernel) {
  return for_each_block_device(kernel, [&](unsigned high, unsigned low, const std::string& name) {
    return fmt::format("{:4} {:7} {} {}", high, low, name, disk_statistics(kernel));
  });
}

std::string proc_partitions(Kernel& kernel) {
  const std::uint64_t blocks = kernel.files().mounts().disk().kind.capacity >> 10;
  return "major minor  #blocks  name\n\n" +
         for_each_block_device(kernel, [&](unsigned high, unsigned low, const std::string& name) {
           return fmt::format("{:4} {:8} {:10} {}\n", high, low, blocks, name);
         });
}

std::string lock_line(const FileLock& lock, const Inode& inode, int process) {
  using Kind = LockOwner::Kind;
  const Kind kind = lock.owner.kind;
  return fmt::format("{} ADVISORY  {} {} {:02x}:{:02x}:{} {} {}\n",
                     kind == Kind::flock ? "FLOCK " : (kind == Kind::process ? "POSIX " : "OFDLCK"),
                     lock.is_exclusive ? "WRITE" : "READ", kind == Kind::description ? -1 : process,
                     major(inode.device), minor(inode.device), inode.attributes().number,
                     lock.range.begin,
                     lock.range.end == UINT64_MAX ? "EOF" : std::to_string(lock.range.end - 1));
}

// Only locks that are held are listed, each with the first process that has its descriptor.
std::string proc_locks(Kernel& kernel) {
  std::string text;
  std::set<std::tuple<const Inode*, LockOwner::Kind, std::uint64_t, std::uint64_t>> listed;
  for (const auto& [id, process] : kernel.processes()) {
    for (const int number : process->descriptors.numbers()) {
      const auto file = process->descriptors.find_as<OpenFile>(number);
      if (!file) continue;
      const Inode& inode = file->inode();
      for (const FileLock& lock : file->locks_of(*process)) {
        if (!listed.emplace(&inode, lock.owner.kind, lock.owner.id, lock.range.begin).second) {
          continue;
        }
        text += fmt::format("{}: {}", listed.size(), lock_line(lock, inode, id));
      }
    }
  }
  return text;
}

std::string as_uuid(Bytes bytes) {
  bytes[6] = static_cast<char>((bytes[6] & 0x0f) | 0x40);
  bytes[8] = static_cast<char>((bytes[8] & 0x3f) | 0x80);
  std::string text = to_hex(bytes);
  for (const std::size_t place : {20, 16, 12, 8}) text.insert(place, "-");
  return text + "\n";
}

std::string random_uuid(Kernel& kernel) {
  Bytes bytes(16, '\0');
  kernel.fill_randomly(bytes);
  return as_uuid(bytes);
}

// Programs compare it with a stored one to learn whether the page cache may have been lost.
std::string boot_id(Kernel& kernel) {
  Bytes bytes;
  append_u64(bytes, hash64(kernel.machine.name(), kernel.machine.incarnation()));
  append_u64(bytes, hash64(bytes));
  return as_uuid(bytes);
}

std::string host_name_line(Kernel& kernel) {
  return kernel.host_name + "\n";
}

constexpr std::string_view kNoPressure =
    "some avg10=0.00 avg60=0.00 avg300=0.00 total=0\n"
    "full avg10=0.00 avg60=0.00 avg300=0.00 total=0\n";

constexpr FixedFile kProcMachineFiles[] = {
    {"cgroups",
     "#subsys_name\thierarchy\tnum_cgroups\tenabled\ncpuset\t0\t1\t1\ncpu\t0\t1\t1\n"
     "cpuacct\t0\t1\t1\nblkio\t0\t1\t1\nmemory\t0\t1\t1\npids\t0\t1\t1\n"},
    {"cmdline", "root=/dev/sda1 rw\n"},
    {"cpuinfo", {}, proc_cpuinfo},
    {"devices", "Character devices:\n  1 mem\n  5 /dev/ptmx\n136 pts\n\nBlock devices:\n  8 sd\n"},
    {"diskstats", {}, proc_diskstats},
    {"filesystems",
     "nodev\tsysfs\nnodev\ttmpfs\nnodev\tproc\nnodev\tcgroup2\nnodev\tdevtmpfs\nnodev\tdevpts\n"
     "\text4\n"},
    {"loadavg", {}, proc_loadavg},
    {"locks", {}, proc_locks},
    {"meminfo", {}, proc_meminfo},
    {"modules", ""},
    {"partitions", {}, proc_partitions},
    {"pressure/cpu", kNoPressure},
    {"pressure/io", kNoPressure},
    {"pressure/memory", kNoPressure},
    {"stat", {}, proc_stat},
    {"swaps", "Filename\t\t\t\tType\t\tSize\t\tUsed\t\tPriority\n"},
    {"uptime", {}, proc_uptime},
    {"version", "Linux version 6.1.0 (keelson) #1 SMP\n"},
    {"vmstat", {}, proc_vmstat},
};

constexpr FixedFile kSysctlFiles[] = {
    {"fs/aio-max-nr", "65536\n"},
    {"fs/aio-nr", {}, [](Kernel& kernel) { return fmt::format("{}\n", aio_events_of(kernel)); }},
    {"fs/file-max", "9223372036854775807\n"},
    {"fs/file-nr", "1024\t0\t9223372036854775807\n"},
    {"fs/inotify/max_queued_events", "16384\n"},
    {"fs/inotify/max_user_instances", "128\n"},
    {"fs/inotify/max_user_watches", "65536\n"},
    {"fs/nr_open", "1048576\n"},
    {"fs/pipe-max-size", "1048576\n"},
    {"fs/protected_hardlinks", "1\n"},
    {"kernel/cap_last_cap", "40\n"},
    {"kernel/core_pattern", "core\n"},
    {"kernel/domainname", "(none)\n"},
    {"kernel/hostname", {}, host_name_line},
    {"kernel/ngroups_max", "65536\n"},
    {"kernel/numa_balancing", "0\n"},
    {"kernel/osrelease", "6.1.0\n"},
    {"kernel/ostype", "Linux\n"},
    {"kernel/overflowgid", "65534\n"},
    {"kernel/overflowuid", "65534\n"},
    {"kernel/pid_max", "4194304\n"},
    {"kernel/random/boot_id", {}, boot_id},
    {"kernel/random/entropy_avail", "256\n"},
    {"kernel/random/poolsize", "256\n"},
    {"kernel/random/uuid", {}, random_uuid},
    {"kernel/sem", "32000\t1024000000\t500\t32000\n"},
    {"kernel/shmall", "18446744073692774399\n"},
    {"kernel/shmmax", "18446744073692774399\n"},
    {"kernel/shmmni", "4096\n"},
    {"kernel/threads-max", "32768\n"},
    {"net/core/rmem_default", "212992\n"},
    {"net/core/rmem_max", "212992\n"},
    {"net/core/somaxconn", "4096\n"},
    {"net/core/wmem_default", "212992\n"},
    {"net/core/wmem_max", "212992\n"},
    {"net/ipv4/ip_local_port_range", "32768\t60999\n"},
    {"net/ipv4/ip_unprivileged_port_start", "1024\n"},
    {"net/ipv4/ping_group_range", "0\t2147483647\n"},
    {"net/ipv4/tcp_fin_timeout", "60\n"},
    {"net/ipv4/tcp_keepalive_intvl", "75\n"},
    {"net/ipv4/tcp_keepalive_probes", "9\n"},
    {"net/ipv4/tcp_keepalive_time", "7200\n"},
    {"net/ipv4/tcp_max_syn_backlog", "4096\n"},
    {"net/ipv4/tcp_rmem", "4096\t131072\t6291456\n"},
    {"net/ipv4/tcp_wmem", "4096\t16384\t4194304\n"},
    {"net/ipv6/bindv6only", "0\n"},
    {"net/ipv6/conf/all/disable_ipv6", "0\n"},
    {"vm/dirty_background_ratio", "10\n"},
    {"vm/dirty_ratio", "20\n"},
    {"vm/max_map_count", "262144\n"},
    {"vm/mmap_min_addr", "65536\n"},
    {"vm/nr_hugepages", "0\n"},
    {"vm/overcommit_memory", "1\n"},
    {"vm/overcommit_ratio", "50\n"},
    {"vm/swappiness", "60\n"},
    {"vm/zone_reclaim_mode", "0\n"},
};

// A program that is not in a container has a parent, which has never run.
constexpr FixedFile kInitFiles[] = {
    {"cgroup", "0::/\n"},
    {"cmdline", std::string_view("/sbin/init\0", 11)},
    {"comm", "init\n"},
    {"environ", ""},
    {"mountinfo", {}, [](Kernel& kernel) { return Mounts::table(true, &kernel.files().mounts()); }},
    {"mounts", {}, [](Kernel& kernel) { return Mounts::table(false, &kernel.files().mounts()); }},
    {"stat",
     "1 (init) S 0 1 1 0 -1 4194560 0 0 0 0 0 0 0 0 20 0 1 0 0 0 0 18446744073709551615 "
     "0 0 0 0 0 0 0 0 0 0 0 0 17 0 0 0 0 0 0 0 0 0 0 0 0 0 0\n"},
    {"statm", "0 0 0 0 0 0 0\n"},
    {"status",
     "Name:\tinit\nState:\tS (sleeping)\nTgid:\t1\nPid:\t1\nPPid:\t0\nTracerPid:\t0\n"
     "Uid:\t0\t0\t0\t0\nGid:\t0\t0\t0\t0\nThreads:\t1\n"},
};

std::string line_of(const auto& value) {
  return fmt::format("{}\n", value);
}

std::string limit_line(const auto& limit) {
  return limit ? line_of(*limit) : "max\n";
}

std::string all_processors(Kernel& kernel) {
  return line_of(list_of_processors(Resources{kernel.resources.processors}.usable_processors()));
}

constexpr FixedFile kSysFiles[] = {
    {"block/sda/dev", "8:0\n"},
    {"block/sda/queue/logical_block_size", "512\n"},
    {"block/sda/queue/nr_requests", "256\n"},
    {"block/sda/queue/physical_block_size", "512\n"},
    {"block/sda/queue/read_ahead_kb", "128\n"},
    {"block/sda/queue/rotational", "0\n"},
    {"block/sda/queue/scheduler", "[none]\n"},
    {"block/sda/queue/write_cache", "write back\n"},
    {"block/sda/stat", {}, disk_statistics},
    {"devices/system/clocksource/clocksource0/available_clocksource", "tsc\n"},
    {"devices/system/clocksource/clocksource0/current_clocksource", "tsc\n"},
    {"devices/system/cpu/kernel_max", "1023\n"},
    {"devices/system/cpu/offline", "\n"},
    {"devices/system/cpu/online", {}, all_processors},
    {"devices/system/cpu/possible", {}, all_processors},
    {"devices/system/cpu/present", {}, all_processors},
    {"fs/cgroup/", ""},  // This only makes the mount point.
    {"kernel/mm/transparent_hugepage/defrag", "always defer defer+madvise madvise [never]\n"},
    {"kernel/mm/transparent_hugepage/enabled", "always madvise [never]\n"},
    {"kernel/mm/transparent_hugepage/hpage_pmd_size", "2097152\n"},
};

// The table of one machine, with the texts that it refers to.
struct SysTable {
  void add(std::string path, std::string text) {
    const std::string_view kept_path = texts.emplace_back(std::move(path));
    files.push_back({kept_path, texts.emplace_back(std::move(text))});
  }

  std::vector<FixedFile> files = {std::begin(kSysFiles), std::end(kSysFiles)};
  std::deque<std::string> texts = {};
};

// --- the control group ---

std::string group_processes(Kernel& kernel) {
  std::string text;
  for (const auto& [id, process] : kernel.processes()) {
    if (!process->has_ended()) text += line_of(id);
  }
  return text;
}

std::string group_threads(Kernel& kernel) {
  std::string text;
  for (const auto& [id, process] : kernel.processes()) {
    for (const auto& [thread_id, thread] : process->threads()) text += line_of(thread_id);
  }
  return text;
}

std::string cpu_max(Kernel& kernel) {
  constexpr std::uint64_t kPeriodUs = 100'000;
  const std::optional<std::uint32_t>& quota = kernel.resources.processor_quota;
  return fmt::format("{} {}\n", quota ? std::to_string(*quota * kPeriodUs / 1000) : "max",
                     kPeriodUs);
}

std::string cpu_stat(Kernel& kernel) {
  return fmt::format(
      "usage_usec {0}\nuser_usec {0}\nsystem_usec 0\nnr_periods 0\nnr_throttled 0\n"
      "throttled_usec 0\n",
      used_processor_time(kernel) / std::chrono::microseconds(1));
}

std::string cpuset(Kernel& kernel) {
  return line_of(list_of_processors(kernel.resources.cpuset));
}

std::string effective_cpuset(Kernel& kernel) {
  return line_of(list_of_processors(kernel.resources.usable_processors()));
}

std::string io_stat(Kernel& kernel) {
  const Volume& disk = kernel.files().mounts().disk();
  return fmt::format("8:0 rbytes=0 wbytes={} rios=0 wios={} dbytes=0 dios=0\n", disk.written_bytes,
                     disk.writes);
}

std::string memory_current(Kernel& kernel) {
  return line_of(used_memory(kernel, &MemoryUse::present));
}

std::string memory_peak(Kernel& kernel) {
  (void)used_memory(kernel, &MemoryUse::present);
  return line_of(kernel.counts.peak_memory_bytes);
}

std::string memory_events(Kernel& kernel) {
  return fmt::format("low 0\nhigh 0\nmax {0}\noom {0}\noom_kill {0}\noom_group_kill 0\n",
                     kernel.counts.kills_for_memory);
}

std::string memory_stat(Kernel& kernel) {
  return fmt::format(
      "anon {0}\nfile 0\nkernel 0\nkernel_stack 0\nsock 0\nshmem 0\nfile_mapped 0\nfile_dirty 0\n"
      "file_writeback 0\nanon_thp 0\ninactive_anon 0\nactive_anon {0}\ninactive_file 0\n"
      "active_file 0\nunevictable 0\nslab_reclaimable 0\nslab_unreclaimable 0\nslab 0\n"
      "pgfault 0\npgmajfault 0\n",
      used_memory(kernel, &MemoryUse::present));
}

constexpr FixedFile kCgroupFiles[] = {
    {"cgroup.controllers", "cpuset cpu io memory pids\n"},
    {"cgroup.events", "populated 1\nfrozen 0\n"},
    {"cgroup.procs", {}, group_processes},
    {"cgroup.stat", "nr_descendants 0\nnr_dying_descendants 0\n"},
    {"cgroup.subtree_control", ""},
    {"cgroup.threads", {}, group_threads},
    {"cgroup.type", "domain\n"},
    {"cpu.max", {}, cpu_max},
    {"cpu.stat", {}, cpu_stat},
    {"cpu.weight", "100\n"},
    {"cpuset.cpus", {}, cpuset},
    {"cpuset.cpus.effective", {}, effective_cpuset},
    {"cpuset.mems", "\n"},
    {"cpuset.mems.effective", "0\n"},
    {"io.max", ""},
    {"io.stat", {}, io_stat},
    {"memory.current", {}, memory_current},
    {"memory.events", {}, memory_events},
    {"memory.high", "max\n"},
    {"memory.low", "0\n"},
    {"memory.max", {}, [](Kernel& kernel) { return limit_line(kernel.resources.memory); }},
    {"memory.min", "0\n"},
    {"memory.peak", {}, memory_peak},
    {"memory.stat", {}, memory_stat},
    {"memory.swap.current", "0\n"},
    {"memory.swap.max", "0\n"},
    {"pids.current", {}, [](Kernel& kernel) { return line_of(kernel.thread_count()); }},
    {"pids.max", {}, [](Kernel& kernel) { return limit_line(kernel.resources.max_threads); }},
};

}  // namespace

std::span<const FixedFile> proc_machine_files() {
  return kProcMachineFiles;
}

std::span<const FixedFile> sysctl_files() {
  return kSysctlFiles;
}

std::span<const FixedFile> init_files() {
  return kInitFiles;
}

Duration used_processor_time(const Kernel& kernel) {
  Duration used = kernel.counts.processor_time_of_ended;
  for (const auto& [id, process] : kernel.processes()) {
    if (!process->has_ended()) used += process->processor_time;
  }
  return used;
}

// All reads come from the page cache.
std::string disk_statistics(Kernel& kernel) {
  const Volume& disk = kernel.files().mounts().disk();
  return fmt::format("0 0 0 0 {} 0 {} 0 0 0 0 0 0 0 0 0 0\n", disk.writes,
                     disk.written_bytes / sim::kSectorBytes);
}

// The files of /sys and /sys/fs/cgroup.

std::span<const FixedFile> sys_files() {
  return kSysFiles;
}

Generated sys_directory(const Resources& resources) {
  CHECK(resources.processors >= 1 && resources.processors <= kMaxProcessors);
  const auto table = std::make_shared<SysTable>();
  for (std::uint32_t i = 0; i < resources.processors; ++i) {
    const std::string folder = fmt::format("devices/system/cpu/cpu{}/", i);
    for (const char* const name : {"core_cpus_list", "core_id", "thread_siblings_list"}) {
      table->add(folder + "topology/" + name, line_of(i));
    }
    table->add(folder + "topology/physical_package_id", "0\n");
    table->add(folder + "online", "1\n");
  }
  // The directory keeps the table. Whatever lies below it refers to it by Link::parent.
  Generated directory = fixed_directory(table->files, 0444);
  directory.names = [table, names = directory.names] { return names(); };
  return directory;
}

std::span<const FixedFile> cgroup_files() {
  return kCgroupFiles;
}

std::string list_of_processors(const ProcessorSet& set) {
  std::string text;
  for (std::size_t first = 0; first < set.size(); ++first) {
    if (!set[first] || (first > 0 && set[first - 1])) continue;
    std::size_t last = first;
    while (last + 1 < set.size() && set[last + 1]) ++last;
    text += fmt::format("{}{}", text.empty() ? "" : ",", first);
    if (last > first) text += fmt::format("-{}", last);
  }
  return text;
}

}  // namespace keelson::packaged
