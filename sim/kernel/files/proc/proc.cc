// Tested by tests/sim/kernel/both/proc_checks.py.
//
// Inodes hold the ids of processes and no references: a process may end while they are open.
#include "sim/kernel/files/proc/proc.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <linux/capability.h>

#include <algorithm>
#include <charconv>

#include "core/base/number.h"
#include "sim/kernel/core/injection.h"
#include "sim/kernel/core/job.h"
#include "sim/kernel/core/kernel.h"
#include "sim/kernel/core/memory_use.h"
#include "sim/kernel/files/file_system.h"
#include "sim/kernel/files/mappings.h"
#include "sim/kernel/files/mounts.h"
#include "sim/kernel/files/open_file.h"
#include "sim/kernel/files/proc/machine_files.h"

namespace keelson::packaged {

namespace {

using Text = std::optional<std::string>;

constexpr mode_t kProcDirectory = S_IFDIR | 0555;
constexpr mode_t kProcFile = S_IFREG | 0444;
constexpr mode_t kProcLink = S_IFLNK | 0777;

// Whom a directory such as /proc/7/task/8 describes.
struct Subject {
  // Null if it is gone.
  Process* process() const { return kernel->find_process(process_id); }

  Kernel* kernel;
  int process_id;
  int thread_id = 0;  // 0: the whole process.
};

// Returns -1 unless the name is a number as the kernel prints it.
int number_in(std::string_view name) {
  int number = -1;
  std::from_chars(name.data(), name.data() + name.size(), number);
  return std::to_string(number) == name ? number : -1;
}

template <typename Map>
std::vector<std::string> ids_as_names(const Map& by_id) {
  std::vector<std::string> names;
  for (const auto& [id, each] : by_id) names.push_back(std::to_string(id));
  return names;
}

Generated constant_text(std::string text) {
  return {.text = [text = std::move(text)](const Thread&) { return Text(text); }};
}

Generated mount_table(bool is_detailed) {
  return {.text = [is_detailed](const Thread& reader) {
    return Text(Mounts::table(is_detailed, &reader.kernel.files().mounts()));
  }};
}

// A link that leads to a file itself, even if that has no name any more.
Generated jumping_link(Subject subject, const std::function<LinkPtr(Process&)>& target) {
  const auto jump = [subject, target]() -> LinkPtr {
    Process* const process = subject.process();
    return process != nullptr && !process->has_ended() ? target(*process) : nullptr;
  };
  return {.text =
              [jump](const Thread& reader) {
                const LinkPtr link = jump();
                return link ? Text(link->shown_path(reader.process.paths.root.get()))
                            : std::nullopt;
              },
          .jump = jump};
}

LinkPtr link_or_null(Process& process, const std::shared_ptr<Description>& description) {
  return description ? process.kernel.files().mounts().link_of(description) : nullptr;
}

Generated descriptor_info(Subject subject, int number) {
  return {.text = [subject, number](const Thread&) -> Text {
    Process* const process = subject.process();
    const auto open = process != nullptr ? process->descriptors.find_any(number) : nullptr;
    if (!open) return std::nullopt;
    const int flags = open->flags | (process->descriptors.closes_on_exec(number) ? O_CLOEXEC : 0);
    return fmt::format("pos:\t{}\nflags:\t0{:o}\nmnt_id:\t1\n",
                       std::max<Outcome>(open->seek(0, SEEK_CUR), 0), flags);
  }};
}

// /proc/PID/fd, or else /proc/PID/fdinfo.
Generated descriptors_directory(Subject subject, bool has_links) {
  Generated directory;
  directory.names = [subject] {
    std::vector<std::string> names;
    if (const Process* const process = subject.process()) {
      for (const int number : process->descriptors.numbers())
        names.push_back(std::to_string(number));
    }
    return names;
  };
  directory.child = [subject, has_links](const Inode& above, std::string_view name) -> InodePtr {
    const int number = number_in(name);
    const Process* const process = subject.process();
    const auto open = process != nullptr ? process->descriptors.find_any(number) : nullptr;
    if (!open) return nullptr;
    if (!has_links)
      return generated_entry(above, name, kProcFile, descriptor_info(subject, number));
    const mode_t mode =
        S_IFLNK | (open->is_readable() ? 0500 : 0) | (open->is_writable() ? 0300 : 0);
    return generated_entry(above, name, mode, jumping_link(subject, [number](Process& its) {
                             return link_or_null(its, its.descriptors.find_any(number));
                           }));
  };
  return directory;
}

Generated network_directory(Kernel& kernel) {
  Generated directory;
  directory.names = [&kernel] { return kernel.files().proc_net.names; };
  directory.child = [&kernel](const Inode& above, std::string_view name) -> InodePtr {
    if (std::ranges::count(kernel.files().proc_net.names, name) == 0) return nullptr;
    const auto text = [file = std::string(name)](const Thread& reader) {
      return reader.kernel.files().proc_net.text(file);
    };
    return generated_entry(above, name, kProcFile, {.text = text});
  };
  return directory;
}

Generated process_directory(Subject subject);

Generated threads_directory(Subject subject) {
  Generated directory;
  directory.names = [subject] {
    const Process* const process = subject.process();
    return process != nullptr ? ids_as_names(process->threads()) : std::vector<std::string>();
  };
  directory.child = [subject](const Inode& above, std::string_view name) -> InodePtr {
    const Subject thread{subject.kernel, subject.process_id, number_in(name)};
    Process* const process = subject.process();
    if (process == nullptr || process->find_thread(thread.thread_id) == nullptr) return nullptr;
    return generated_entry(above, name, kProcDirectory, process_directory(thread));
  };
  return directory;
}

InodePtr process_text_file(Subject subject, const Inode& above, std::string_view name) {
  if (std::ranges::count(process_file_names(), name) == 0) return nullptr;
  Generated content;
  content.text = [subject, file = std::string(name)](const Thread&) -> Text {
    Process* const process = subject.process();
    const Thread* const thread =
        process != nullptr ? process->find_thread(subject.thread_id) : nullptr;
    if (process == nullptr || (subject.thread_id != 0 && thread == nullptr)) return std::nullopt;
    return process_file(*process, thread, file);
  };
  if (!is_process_setting(name)) return generated_entry(above, name, kProcFile, std::move(content));
  content.write = [subject, file = std::string(name)](Thread& writer, BytesView bytes) -> Outcome {
    Process* const process = subject.process();
    if (process == nullptr) return -ESRCH;
    const int thread_id = subject.thread_id != 0 ? subject.thread_id : subject.process_id;
    return change_process_setting(writer, *process, process->find_thread(thread_id), file, bytes);
  };
  return generated_entry(above, name, S_IFREG | 0644, std::move(content));
}

InodePtr process_entry(Subject subject, const Inode& above, std::string_view name) {
  const auto entry = [&](mode_t mode, Generated content) {
    return generated_entry(above, name, mode, std::move(content));
  };
  const auto link = [&](const std::function<LinkPtr(Process&)>& target) {
    return entry(kProcLink, jumping_link(subject, target));
  };
  if (subject.process() == nullptr) return nullptr;
  if (name == "cwd") return link([](Process& its) { return its.paths.working_directory; });
  if (name == "root") return link([](Process& its) { return its.paths.root; });
  if (name == "exe") return link([](Process& its) { return link_or_null(its, its.program_file); });
  if (name == "fd") return entry(S_IFDIR | 0500, descriptors_directory(subject, true));
  if (name == "fdinfo") return entry(kProcDirectory, descriptors_directory(subject, false));
  if (name == "mounts") return entry(kProcFile, mount_table(false));
  if (name == "mountinfo") return entry(kProcFile, mount_table(true));
  if (name == "net") return entry(kProcDirectory, network_directory(*subject.kernel));
  if (name == "task" && subject.thread_id == 0)
    return entry(kProcDirectory, threads_directory(subject));
  return process_text_file(subject, above, name);
}

Generated process_directory(Subject subject) {
  Generated directory;
  directory.names = [] {
    std::vector<std::string> names = process_file_names();
    names.insert(names.end(),
                 {"cwd", "exe", "fd", "fdinfo", "mountinfo", "mounts", "net", "root", "task"});
    std::ranges::sort(names);
    return names;
  };
  directory.child = [subject](const Inode& above, std::string_view name) {
    return process_entry(subject, above, name);
  };
  return directory;
}

// The id of a thread can be looked up too, although it is not listed.
InodePtr process_by_id(const Inode& above, std::string_view name) {
  Kernel& kernel = above.volume.context.kernel();
  int id = number_in(name);
  // In a container, scripts reach the output of the first process as /proc/1/fd/1.
  const auto oldest = kernel.processes().begin();
  if (id == 1 && oldest != kernel.processes().end() && oldest->second->job.program.container) {
    id = oldest->first;
  }
  for (const auto& [process_id, process] : kernel.processes()) {
    if (process_id != id && process->find_thread(id) == nullptr) continue;
    InodePtr inode =
        generated_entry(above, name, kProcDirectory,
                        process_directory({&kernel, process_id, process_id == id ? 0 : id}));
    inode->attributes().user = process->credentials.user.effective;
    inode->attributes().group = process->credentials.group.effective;
    return inode;
  }
  if (id != 1) return nullptr;
  return generated_entry(above, name, kProcDirectory, fixed_directory(init_files(), 0444));
}

InodePtr proc_entry(const Inode& above, std::string_view name) {
  const auto entry = [&](mode_t mode, Generated content) {
    return generated_entry(above, name, mode, std::move(content));
  };
  const auto own_process = [](const Thread& reader) {
    return Text(std::to_string(reader.process.id));
  };
  const auto own_thread = [](const Thread& reader) {
    return Text(fmt::format("{}/task/{}", reader.process.id, reader.id));
  };
  if (number_in(name) > 0) return process_by_id(above, name);
  if (name == "self") return entry(kProcLink, {.text = own_process});
  if (name == "thread-self") return entry(kProcLink, {.text = own_thread});
  if (name == "mounts") return entry(kProcLink, constant_text("self/mounts"));
  if (name == "net") return entry(kProcLink, constant_text("self/net"));
  if (name == "sys") return entry(kProcDirectory, fixed_directory(sysctl_files(), 0644));
  return fixed_directory(proc_machine_files(), 0444).child(above, name);
}

// The network stack is made after the file system, so this asks for its files when they are used.
Generated interfaces_directory(Kernel& kernel) {
  const auto current = [&kernel] {
    std::map<std::string, Generated> interfaces;
    for (const auto& [interface, texts] : kernel.files().sys_class_net) {
      std::map<std::string, Generated> files;
      for (const auto& [name, text] : texts) files[name] = constant_text(text);
      interfaces[interface] = directory_of(std::move(files));
    }
    return directory_of(std::move(interfaces));
  };
  return {.names = [current] { return current().names(); },
          .child = [current](const Inode& above,
                             std::string_view name) { return current().child(above, name); }};
}

// Tested by tests/sim/kernel/both/process_checks.py, proc_checks.py and resource_checks.py.

constexpr int kMaxScoreAdjustment = 1000;
// The older file oom_adj has the same setting, from -17 to 15.
constexpr int kOldLowest = -17, kOldHighest = 15;

// A process that has ended has no thread left.
struct Described {
  const Process& process;
  const Thread* thread;
  bool is_whole_process;

  int id() const { return is_whole_process ? process.id : thread->id; }
  std::string name() const {
    if (thread != nullptr) return thread->name;
    return process.executable.substr(process.executable.rfind('/') + 1, 15);
  }
  std::string_view state() const {
    if (thread == nullptr) return "Z (zombie)";
    return process.is_stopped() ? "T (stopped)" : "S (sleeping)";
  }
  Scheduling scheduling() const { return thread != nullptr ? thread->scheduling : Scheduling{}; }
  Duration processor_time() const {
    return is_whole_process ? process.processor_time : thread->processor_time;
  }
  std::uint64_t blocked() const {
    return thread == nullptr || thread->is_over ? 0 : thread->tracee().blocked_signals();
  }
  std::size_t threads() const { return std::max<std::size_t>(process.threads().size(), 1); }
};

std::string stat_text(const Described& of) {
  constexpr Duration kJiffy = std::chrono::milliseconds(10);
  const Process& process = of.process;
  const MemorySizes& memory = process.memory->recent();  // Redis reads this ten times a second.
  const Scheduling scheduling = of.scheduling();
  const int priority = scheduling.priority > 0 ? -1 - scheduling.priority : 20 + scheduling.nice;
  return fmt::format(
      "{} ({}) {} {} {} {} 0 -1 4194304 0 0 0 0 {} 0 {} 0 {} {} {} 0 {} {} {} {} 0 0 {} "
      "0 0 0 0 0 0 0 0 0 {} {} {} {} 0 0 0 0 0 0 0 0 0 0 0\n",
      of.id(), of.name(), of.state().front(), process.parent, process.group, process.session,
      of.processor_time() / kJiffy, process.processor_time_of_children / kJiffy, priority,
      scheduling.nice, of.threads(), Duration(process.started_at.ns) / kJiffy, memory.mapped,
      memory.resident() / kPageBytes, process.limits[RLIMIT_RSS].rlim_cur,
      process.loaded.stack_pointer, process.signal_at_end, scheduling.processor,
      scheduling.priority, scheduling.policy);
}

std::string statm_text(const Described& of) {
  const MemorySizes& memory = of.process.memory->present();
  return fmt::format("{} {} {} 0 0 {} 0\n", memory.mapped / kPageBytes,
                     memory.resident() / kPageBytes, (memory.of_files + memory.shared) / kPageBytes,
                     memory.data / kPageBytes);
}

std::string memory_status(const Process& process) {
  if (process.has_ended()) return "";
  MemoryUse& use = *process.memory;
  const MemorySizes& memory = use.present();
  const std::uint64_t stack = std::min(kStackEnd - process.loaded.stack_begin, memory.data);
  // clang-format off
  const std::pair<std::string_view, std::uint64_t> sizes[] = {
      {"VmPeak", use.peak_mapped}, {"VmSize", memory.mapped}, {"VmLck", use.locked.total()},
      {"VmPin", 0}, {"VmHWM", use.peak_resident}, {"VmRSS", memory.resident()},
      {"RssAnon", memory.anonymous}, {"RssFile", memory.of_files}, {"RssShmem", memory.shared},
      {"VmData", memory.data - stack}, {"VmStk", stack}, {"VmSwap", 0}};
  // clang-format on
  std::string text;
  for (const auto& [name, bytes] : sizes) text += fmt::format("{}:\t{:8} kB\n", name, bytes >> 10);
  return text;
}

// Returns hexadecimal groups of 32 processors, the highest first.
std::string mask_of_processors(const ProcessorSet& set, std::uint32_t processors) {
  std::string text;
  for (std::uint32_t digit = (processors + 3) / 4; digit-- > 0;) {
    text += fmt::format("{:x}", (set >> std::size_t{4} * digit & ProcessorSet(0xf)).to_ulong());
    if (digit > 0 && digit % 8 == 0) text += ',';
  }
  return text;
}

std::string status_text(const Described& of) {
  const Process& process = of.process;
  const Credentials& own = process.credentials;
  std::uint64_t ignored = 0, caught = 0;
  for (int signal = 1; signal <= kSignals; ++signal) {
    const std::uint64_t handler = process.disposition(signal).handler;
    if (handler == Disposition::kDefault) continue;
    (handler == Disposition::kIgnore ? ignored : caught) |= signal_bit(signal);
  }
  const auto ids = [](const Ids& all) {
    return fmt::format("{}\t{}\t{}\t{}", all.real, all.effective, all.saved, all.files);
  };
  const ProcessorSet affinity = of.scheduling().affinity;
  return fmt::format(
      "Name:\t{}\nUmask:\t{:04o}\nState:\t{}\nTgid:\t{}\nPid:\t{}\nPPid:\t{}\nTracerPid:\t0\n"
      "Uid:\t{}\nGid:\t{}\nGroups:\t{} \nNSpid:\t{}\n{}Threads:\t{}\nSigPnd:\t{:016x}\n"
      "ShdPnd:\t{:016x}\nSigBlk:\t{:016x}\nSigIgn:\t{:016x}\nSigCgt:\t{:016x}\nCapInh:\t{:016x}\n"
      "CapPrm:\t{:016x}\nCapEff:\t{:016x}\nCapBnd:\t{:016x}\nCapAmb:\t0000000000000000\n"
      "NoNewPrivs:\t{:d}\nSeccomp:\t0\nCpus_allowed:\t{}\nCpus_allowed_list:\t{}\n"
      "Mems_allowed:\t1\nMems_allowed_list:\t0\n"
      "voluntary_ctxt_switches:\t0\nnonvoluntary_ctxt_switches:\t0\n",
      of.name(), process.paths.umask, of.state(), process.id, of.id(), process.parent,
      ids(own.user), ids(own.group), fmt::join(own.groups, " "), of.id(), memory_status(process),
      of.threads(), of.thread != nullptr ? of.thread->signals.mask() : 0, process.signals.mask(),
      of.blocked(), ignored, caught, own.capabilities.inheritable, own.capabilities.permitted,
      own.capabilities.effective, own.capabilities.bounding, process.gains_no_privileges,
      mask_of_processors(affinity, process.kernel.resources.processors),
      list_of_processors(affinity));
}

// A thread shows the counts of its whole process. All reads come from the page cache.
std::string io_text(const Described& of) {
  const IoCounts& io = of.process.io;
  return fmt::format(
      "rchar: {}\nwchar: {}\nsyscr: {}\nsyscw: {}\nread_bytes: 0\nwrite_bytes: {}\n"
      "cancelled_write_bytes: 0\n",
      io.read_bytes, io.written_bytes, io.reads, io.writes, io.bytes_to_disk);
}

std::string score_text(const Described& of) {
  (void)of.process.memory->present();
  return fmt::format("{}\n", score_for_kill(of.process));
}

std::string old_adjustment_text(const Described& of) {
  const int scaled = of.process.score_adjustment * -kOldLowest / kMaxScoreAdjustment;
  return fmt::format("{}\n", std::min(scaled, kOldHighest));
}

std::string limits_text(const Described& of) {
  constexpr std::pair<std::string_view, std::string_view> kNames[RLIM_NLIMITS] = {
      {"cpu time", "seconds"},    {"file size", "bytes"},      {"data size", "bytes"},
      {"stack size", "bytes"},    {"core file size", "bytes"}, {"resident set", "bytes"},
      {"processes", "processes"}, {"open files", "files"},     {"locked memory", "bytes"},
      {"address space", "bytes"}, {"file locks", "locks"},     {"pending signals", "signals"},
      {"msgqueue size", "bytes"}, {"nice priority", ""},       {"realtime priority", ""},
      {"realtime timeout", "us"}};
  const auto say = [](rlim_t limit) {
    return limit == RLIM_INFINITY ? "unlimited" : std::to_string(limit);
  };
  std::string text =
      fmt::format("{:26}{:21}{:21}{:10}\n", "Limit", "Soft Limit", "Hard Limit", "Units");
  for (std::size_t i = 0; i < of.process.limits.size(); ++i) {
    const rlimit& limit = of.process.limits[i];
    text += fmt::format("Max {:22}{:21}{:21}{:10}\n", kNames[i].first, say(limit.rlim_cur),
                        say(limit.rlim_max), kNames[i].second);
  }
  return text;
}

std::string line_of_region(const Process& process, const Region& region) {
  const MappedPlace place = process.mappings->find(region.begin).value_or(MappedPlace{});
  std::string name = place.path;
  if (region.begin == kHeapBegin) name = "[heap]";
  if (region.end == kStackEnd) name = "[stack]";
  if (region.begin == kVdsoAddress) name = "[vdso]";
  const std::string numbers = fmt::format(
      "{:08x}-{:08x} {} {:08x} {:02x}:{:02x} {} ", region.begin, region.end, region.modes,
      place.offset, place.file.first >> 8, place.file.first & 0xff, place.file.second);
  return name.empty() ? numbers + "\n" : fmt::format("{:73}{}\n", numbers, name);
}

std::string maps_text(const Described& of) {
  if (of.process.mappings == nullptr) return "";
  std::string text;
  for (const Region& region : regions_of(of.process)) text += line_of_region(of.process, region);
  return text;
}

std::string lines_of_sizes(const MemorySizes& memory) {
  const std::uint64_t own = std::min(memory.anonymous, memory.charged);
  // clang-format off
  const std::pair<std::string_view, std::uint64_t> sizes[] = {
      {"Rss:", memory.resident()}, {"Pss:", memory.charged + memory.of_files},
      {"Shared_Clean:", memory.of_files},
      {"Shared_Dirty:", memory.anonymous - own + memory.shared}, {"Private_Clean:", 0},
      {"Private_Dirty:", own}, {"Referenced:", memory.resident()}, {"Anonymous:", memory.anonymous},
      {"AnonHugePages:", 0}, {"Swap:", 0}, {"SwapPss:", 0}};
  // clang-format on
  std::string text;
  for (const auto& [name, bytes] : sizes) text += fmt::format("{:16}{:8} kB\n", name, bytes >> 10);
  return text;
}

std::string smaps_text(const Described& of) {
  if (of.process.mappings == nullptr) return "";
  std::map<std::uint64_t, MemorySizes> sizes = measure_mappings(of.process);
  std::string text;
  for (const Region& region : regions_of(of.process)) {
    text += fmt::format("{}{:16}{:8} kB\n{}", line_of_region(of.process, region),
                        "Size:", (region.end - region.begin) >> 10,
                        lines_of_sizes(sizes[region.begin]));
  }
  return text;
}

std::string rollup_text(const Described& of) {
  return fmt::format("{:73}[rollup]\n{}",
                     fmt::format("00000000-{:x} ---p 00000000 00:00 0", kStackEnd),
                     lines_of_sizes(of.process.memory->present()));
}

struct ProcessFile {
  std::string_view name;
  std::string (*text)(const Described& of);
};

constexpr ProcessFile kProcessFiles[] = {
    {"auxv", [](const Described& of) { return of.process.loaded.auxiliary_vector; }},
    {"cgroup", [](const Described&) { return std::string("0::/\n"); }},
    {"cmdline", [](const Described& of) { return of.process.loaded.command_line; }},
    {"comm", [](const Described& of) { return of.name() + "\n"; }},
    {"coredump_filter", [](const Described&) { return std::string("00000033\n"); }},
    {"cpuset", [](const Described&) { return std::string("/\n"); }},
    {"environ", [](const Described& of) { return of.process.loaded.environment; }},
    {"io", io_text},
    {"limits", limits_text},
    {"maps", maps_text},
    {"oom_adj", old_adjustment_text},
    {"oom_score", score_text},
    {"oom_score_adj",
     [](const Described& of) { return fmt::format("{}\n", of.process.score_adjustment); }},
    {"schedstat",
     [](const Described& of) { return fmt::format("{} 0 0\n", of.processor_time().count()); }},
    {"smaps", smaps_text},
    {"smaps_rollup", rollup_text},
    {"stat", stat_text},
    {"statm", statm_text},
    {"status", status_text},
    {"wchan", [](const Described&) { return std::string("0"); }},
};

Outcome set_score_adjustment(const Thread& writer, Process& process, BytesView text, bool is_old) {
  text = text.substr(0, text.find_last_not_of(BytesView(" \n\0", 3)) + 1);
  text.remove_prefix(std::min(text.find_first_not_of(" +"), text.size()));
  std::optional<int> wanted = parse_number<int>(text);
  if (wanted && is_old) {
    if (*wanted < kOldLowest || *wanted > kOldHighest) return -EINVAL;
    wanted =
        *wanted == kOldHighest ? kMaxScoreAdjustment : *wanted * kMaxScoreAdjustment / -kOldLowest;
  }
  if (!wanted || *wanted < -kMaxScoreAdjustment || *wanted > kMaxScoreAdjustment) return -EINVAL;
  const bool needs_privilege = *wanted < std::min(process.score_adjustment, 0);
  if (needs_privilege && !writer.process.credentials.can(CAP_SYS_RESOURCE)) return -EACCES;
  process.score_adjustment = *wanted;
  return 0;
}

}  // namespace

InodePtr make_proc(Volume& volume) {
  const auto names = [&kernel = volume.context.kernel()] {
    std::vector<std::string> all = fixed_directory(proc_machine_files(), 0444).names();
    all.insert(all.end(), {"mounts", "net", "self", "sys", "thread-self"});
    const auto oldest = kernel.processes().begin();
    if (oldest->first != 1 && !oldest->second->job.program.container) all.emplace_back("1");
    std::ranges::copy(ids_as_names(kernel.processes()), std::back_inserter(all));
    return all;
  };
  return generated_root(volume, {.names = names, .child = proc_entry});
}

InodePtr make_sys(Volume& volume) {
  Kernel& kernel = volume.context.kernel();
  return generated_root(volume, with_directory(sys_directory(kernel.resources), "class/net",
                                               interfaces_directory(kernel)));
}

InodePtr make_cgroup(Volume& volume) {
  return generated_root(volume, fixed_directory(cgroup_files(), 0644));
}

std::vector<std::string> process_file_names() {
  std::vector<std::string> names;
  for (const ProcessFile& file : kProcessFiles) names.emplace_back(file.name);
  return names;
}

std::optional<std::string> process_file(const Process& process, const Thread* thread,
                                        std::string_view name) {
  const auto* const file = std::ranges::find(kProcessFiles, name, &ProcessFile::name);
  if (file == std::end(kProcessFiles)) return std::nullopt;
  if (thread != nullptr) return file->text({process, thread, false});
  return file->text({process, process.find_thread(process.id), true});
}

bool is_process_setting(std::string_view name) {
  return name == "comm" || name == "coredump_filter" || name == "oom_adj" ||
         name == "oom_score_adj";
}

// No process dumps core, so its filter is not kept.
Outcome change_process_setting(const Thread& writer, Process& process, Thread* thread,
                               std::string_view name, BytesView text) {
  Outcome outcome = 0;
  if (name.starts_with("oom_")) {
    outcome = set_score_adjustment(writer, process, text, name == "oom_adj");
  } else if (name == "comm") {
    if (thread == nullptr || &process != &writer.process) return -EINVAL;
    thread->name = text.substr(0, std::min<std::size_t>(text.find('\0'), 15));
  }
  return outcome < 0 ? outcome : static_cast<Outcome>(text.size());
}

}  // namespace keelson::packaged
