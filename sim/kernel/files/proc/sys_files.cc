// The files of /sys and /sys/fs/cgroup. Tested by tests/sim/kernel/both/proc_checks.py and
// tests/scenarios/programs/test_resources.py.
#include <fmt/format.h>

#include <deque>

#include "core/base/check.h"
#include "sim/kernel/core/kernel.h"
#include "sim/kernel/core/memory_use.h"
#include "sim/kernel/files/file_system.h"
#include "sim/kernel/files/mounts.h"
#include "sim/kernel/files/proc/machine_files.h"

namespace keelson::packaged {

namespace {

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
