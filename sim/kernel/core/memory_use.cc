// Tested by tests/sim/kernel/both/resource_checks.py and
// tests/scenarios/programs/test_resources.py.
#include "sim/kernel/core/memory_use.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <bit>
#include <charconv>
#include <utility>

#include "core/base/check.h"
#include "sim/kernel/core/job.h"
#include "sim/kernel/core/kernel.h"
#include "sim/kernel/process_crash.h"
#include "sim/kernel/tracing/memory.h"
#include "sim/tripwire/tripwire.h"

namespace keelson::packaged {

namespace {

using namespace std::chrono_literals;

// A process is measured before it gives back this much, so that its peak is known.
constexpr std::uint64_t kLargeRelease = 16 << 20;
// A process that changes by this much is no longer taken for one of a steady size.
constexpr std::uint64_t kNotableChange = 256 << 10;
// After a process has mapped much, this many calls are checked, and later ones ever more rarely.
constexpr std::uint64_t kCheckedCalls = 8;
constexpr Duration kTimeBetweenChecks = 250ms;

// Returns nothing while the real process is being killed, which takes its pages one by one.
std::string read_real_smaps(const Process& process) {
  const auto living = std::ranges::find_if(process.threads(),
                                           [](const auto& each) { return !each.second->is_over; });
  if (process.is_ending() || living == process.threads().end()) return "";
  const sim::TripwireLifted lifted;  // Only the real kernel knows which pages were touched.
  const std::string path = fmt::format("/proc/{}/smaps", living->second->tracee().id());
  const int file = open(path.c_str(), O_RDONLY | O_CLOEXEC);
  if (file < 0) return "";
  std::string text;
  Bytes part(16 << 10, '\0');
  for (ssize_t size = 0; (size = read(file, part.data(), part.size())) > 0;) {
    text.append(part, 0, static_cast<std::size_t>(size));
  }
  close(file);
  return text;
}

std::uint64_t number_at(std::string_view text, int base) {
  text.remove_prefix(std::min(text.find_first_not_of(' '), text.size()));
  std::uint64_t number = 0;
  std::from_chars(text.data(), text.data() + text.size(), number, base);
  return number;
}

// `entry` has the lines of one mapping. The first is like "7f00-7f40 rw-p 0 00:00 0   [heap]".
MemorySizes sizes_in(std::string_view entry) {
  const auto field = [entry](std::string_view name) -> std::uint64_t {
    const std::size_t at = entry.find(name);
    return at == std::string_view::npos ? 0 : number_at(entry.substr(at + name.size()), 10) << 10;
  };
  const std::string_view head = entry.substr(0, entry.find('\n'));
  const std::string_view modes = head.substr(head.find(' ') + 1, 4);
  const std::string_view path = head.substr(std::min(head.find('/'), head.size()));
  MemorySizes sizes;
  if (head.ends_with("[vsyscall]")) return sizes;
  sizes.mapped = field("\nSize:");
  // The reservation is not the program's, and may have merged with a mapping below it.
  if (const std::uint64_t begin = number_at(head, 16); modes == "---p" && begin < kReservedEnd) {
    sizes.mapped = std::min(sizes.mapped, kReservedBegin - std::min(begin, kReservedBegin));
  }
  if (modes[1] == 'w' && modes[3] == 'p') sizes.data = sizes.mapped;
  const std::uint64_t swapped = field("\nSwap:");
  if (path.starts_with("/dev/zero")) {
    sizes.shared = field("\nRss:") + swapped;
  } else if (path.starts_with("/memfd:page cache")) {
    sizes.anonymous = field("\nAnonymous:");
    sizes.of_files = field("\nRss:") + swapped - sizes.anonymous;
  } else if (path.empty() || modes[2] != 'x') {  // The simulator and debuggers write to code.
    sizes.anonymous = field("\nAnonymous:") + swapped;
  }
  if (sizes.shared > 0 || (path.empty() && sizes.anonymous > 0)) {
    sizes.charged = field("\nPss:") + field("\nSwapPss:");
  }
  return sizes;
}

// Returns the processes that have memory of their own. A child of vfork() uses that of its parent.
std::vector<Process*> owners_of_memory(const Kernel& kernel) {
  std::vector<Process*> owners;
  for (const auto& [id, process] : kernel.processes()) {
    const auto shares = [&own = process->mappings](const Process* each) {
      return each->mappings == own;
    };
    if (process->is_ending()) continue;
    if (process->mappings.use_count() > 1 && std::ranges::any_of(owners, shares)) continue;
    owners.push_back(process.get());
  }
  return owners;
}

void kill_for_memory(Process& victim, std::uint64_t used) {
  Kernel& kernel = victim.kernel;
  CHECK(!victim.is_ending());
  CHECK(used > kernel.resources.memory_bytes());
  const std::string how = fmt::format("out of memory (the machine has {} MiB), ended by SIGKILL",
                                      kernel.resources.memory_bytes() >> 20);
  kernel.env.log.event("kernel", fmt::format("out of memory: kills process {} ({}), which uses {} "
                                             "of {} MiB in use",
                                             victim.id, victim.executable,
                                             victim.memory->last().charged >> 20, used >> 20));
  ++kernel.counts.kills_for_memory;
  victim.job.observer.on_process_crash({victim.executable, "SIGKILL", how, {}, {}, {}, victim.id});
  victim.end(SIGKILL, how);
}

}  // namespace

MemorySizes& MemorySizes::operator+=(const MemorySizes& other) {
  for (const auto size : {&MemorySizes::mapped, &MemorySizes::data, &MemorySizes::anonymous,
                          &MemorySizes::of_files, &MemorySizes::shared, &MemorySizes::charged}) {
    this->*size += other.*size;
  }
  return *this;
}

std::map<std::uint64_t, MemorySizes> measure_mappings(const Process& process) {
  const std::string text = read_real_smaps(process);
  std::map<std::uint64_t, MemorySizes> mappings;
  for (std::string_view rest = text; !rest.empty();) {
    const std::size_t last_line = rest.find("\nVmFlags:");
    if (last_line == std::string_view::npos) break;
    mappings[number_at(rest, 16)] = sizes_in(rest.substr(0, last_line));
    rest.remove_prefix(std::min(rest.find('\n', last_line + 1), rest.size() - 1) + 1);
  }
  return mappings;
}

MemoryUse::MemoryUse(Process& process)
    : process_(process),
      released_limit_(kLargeRelease),
      calls_since_growth_(8 * kCheckedCalls),
      next_check_(process.kernel.clocks.now() + kTimeBetweenChecks) {}

const MemorySizes& MemoryUse::measure() {
  sizes_ = {};
  for (const auto& [address, sizes] : measure_mappings(process_)) sizes_ += sizes;
  processor_time_when_measured_ = process_.processor_time;
  released_ = 0;
  peak_mapped = std::max(peak_mapped, sizes_.mapped);
  peak_resident = std::max(peak_resident, sizes_.resident());
  return sizes_;
}

const MemorySizes& MemoryUse::present() {
  const bool has_run = processor_time_when_measured_ != process_.processor_time;
  return has_run || process_.is_ending() ? measure() : sizes_;
}

const MemorySizes& MemoryUse::recent() {
  return measure_within(recent_, kNotableChange);
}

const MemorySizes& MemoryUse::roughly() {
  constexpr std::uint64_t kParts = 256;
  return measure_within(rough_, std::clamp(process_.kernel.resources.memory_bytes() / kParts,
                                           kNotableChange, kLargeRelease));
}

const MemorySizes& MemoryUse::measure_within(Burst& burst, std::uint64_t notable_change) {
  constexpr int kFirstDoublings = 2, kMostDoublings = 3;
  constexpr Duration kLongestPause = 1s * (1 << kMostDoublings);
  CHECK(notable_change > 0);
  if (changes_ - burst.changes >= notable_change) burst = {.ends_at = {}, .changes = changes_};
  const Instant now = process_.kernel.clocks.now();
  if (burst.ends_at > now + kLongestPause && !process_.is_ending()) return sizes_;
  const std::uint64_t before = sizes_.resident(), after = present().resident();
  if (std::max(before, after) - std::min(before, after) >= notable_change) {
    burst = {.ends_at = {}, .changes = changes_};
  } else {
    const int doublings = std::max(burst.steady_measurements, kFirstDoublings);
    burst.steady_measurements = std::min(doublings + 1, kMostDoublings);
    burst.ends_at = std::max(burst.ends_at, now) + 1s * (1 << doublings);
  }
  return sizes_;
}

void MemoryUse::before_exit(MemoryUse& parent) {
  constexpr std::uint64_t kMeasuredChildren = 4, kMuchMapped = 64 << 20;
  CHECK(&parent != this);
  const bool is_early = ++parent.exited_children_ <= kMeasuredChildren;
  if (is_early || parent.asks_about_children || changes_ >= kMuchMapped) (void)present();
}

void MemoryUse::before_growth(std::uint64_t bytes) {
  constexpr std::uint64_t kSteps = 16;
  changes_ += bytes;
  grown_ += bytes;
  if (grown_ < process_.kernel.resources.memory_bytes() / kSteps) return;
  grown_ = calls_since_growth_ = 0;
}

void MemoryUse::before_release(std::uint64_t bytes) {
  changes_ += bytes;
  grown_ -= std::min(grown_, bytes);
  released_ += bytes;
  if (bytes < kLargeRelease && released_ < released_limit_) return;
  if (released_ < sizes_.resident() / 8) return;  // Large processes are slow to measure.
  const std::uint64_t before = peak_resident;
  (void)measure();
  // A process that only maps and unmaps buffers is measured ever more rarely.
  const bool has_grown = peak_resident > before + kLargeRelease / 16;
  released_limit_ = has_grown ? kLargeRelease : std::min(2 * released_limit_, 64 * kLargeRelease);
}

// After fork(), the inherited heap counts as growth once, which only brings a check forward.
void MemoryUse::before_break(std::uint64_t address) {
  if (address < kHeapBegin || address >= kReservedBegin) return;
  const std::uint64_t before = std::max(std::exchange(break_, address), kHeapBegin);
  address >= before ? before_growth(address - before) : before_release(before - address);
}

bool MemoryUse::is_check_due() {
  const std::uint64_t calls = ++calls_since_growth_;
  const Instant now = process_.kernel.clocks.now();
  if (calls > kCheckedCalls && !std::has_single_bit(calls) && now < next_check_) return false;
  next_check_ = now + kTimeBetweenChecks;
  return true;
}

void MemoryUse::on_exec() {
  sizes_ = {};
  locked = {};
  processor_time_when_measured_ = Duration(-1);
  recent_ = rough_ = {};
  peak_mapped = peak_resident = break_ = changes_ = 0;
}

std::uint64_t used_memory(Kernel& kernel, const MemorySizes& (MemoryUse::*sizes)()) {
  std::uint64_t used = 0;
  for (Process* const process : owners_of_memory(kernel)) {
    used += (*process->memory.*sizes)().charged;
  }
  kernel.counts.peak_memory_bytes = std::max(kernel.counts.peak_memory_bytes, used);
  return used;
}

std::uint64_t score_for_kill(const Process& process) {
  constexpr int kWhole = 1000;
  if (process.score_adjustment <= -kWhole) return 0;
  CHECK(process.kernel.resources.memory_bytes() > 0);
  // Linux would have acted before a process had all the memory.
  const std::uint64_t share = std::min<std::uint64_t>(
      process.memory->last().resident() * kWhole / process.kernel.resources.memory_bytes(),
      kWhole - 10);
  return (share + static_cast<std::uint64_t>(kWhole + process.score_adjustment)) * 2 / 3 + 1;
}

void enforce_memory_limit(Process& process) {
  Kernel& kernel = process.kernel;
  CHECK(kernel.resources.memory.has_value());
  (void)process.memory->present();
  std::uint64_t used = 0;
  for (const Process* const each : owners_of_memory(kernel)) used += each->memory->last().charged;
  kernel.counts.peak_memory_bytes = std::max(kernel.counts.peak_memory_bytes, used);
  if (used <= *kernel.resources.memory) return;
  // The others may have shrunk since their last measurement, or share more.
  const auto score = [](const Process* each) { return score_for_kill(*each); };
  while ((used = used_memory(kernel, &MemoryUse::measure)) > *kernel.resources.memory) {
    const std::vector<Process*> owners = owners_of_memory(kernel);
    CHECK(!owners.empty());
    Process* const victim = *std::ranges::max_element(owners, {}, score);
    if (score(victim) == 0) return;
    kill_for_memory(*victim, used);
  }
}

}  // namespace keelson::packaged
