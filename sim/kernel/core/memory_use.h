// MemoryUse: how much memory a process uses, as the page tables of the real process show it.
//
// Only pages whose presence depends on the program alone are counted: those that it has written,
// and those that it has touched of files in the simulator's page cache. This computer decides which
// pages of its own files are mapped, so they are left out. Huge pages are switched off.
//
// A measurement takes about a millisecond for each 100 MiB. Its moments are part of the run, so
// they depend only on the program's calls and on virtual time.
#pragma once

#include <cstdint>
#include <map>

#include "core/runtime/clock.h"
#include "sim/disk/range_set.h"

namespace keelson::packaged {

class Kernel;
class Process;

// All sizes are in bytes.
struct MemorySizes {
  std::uint64_t resident() const { return anonymous + of_files + shared; }
  MemorySizes& operator+=(const MemorySizes& other);

  std::uint64_t mapped = 0;
  std::uint64_t data = 0;  // This much is mapped writable and private.
  std::uint64_t anonymous = 0;
  std::uint64_t of_files = 0;
  std::uint64_t shared = 0;  // This memory is shared and anonymous.
  // This counts towards the machine's memory: no page of a file, and the process's share of a page
  // that several have mapped.
  std::uint64_t charged = 0;
};

// Measures each mapping of the process, and returns the sizes by the mappings' addresses.
std::map<std::uint64_t, MemorySizes> measure_mappings(const Process& process);

class MemoryUse {
 public:
  explicit MemoryUse(Process& process);

  const MemorySizes& measure();
  // Measures unless the process has stood still since the last time.
  const MemorySizes& present();
  // The same for calls that programs make in loops. After a burst it measures only now and then.
  const MemorySizes& recent();
  // The same for the machine's free memory, in which only large changes matter.
  const MemorySizes& roughly();
  const MemorySizes& last() const { return sizes_; }

  // The process is about to map so much writable memory, or to give so much back.
  void before_growth(std::uint64_t bytes);
  void before_release(std::uint64_t bytes);
  void before_break(std::uint64_t address);
  // Is asked at each call on a machine with a limit. True: the process may have passed that.
  bool is_check_due();
  void on_exec();
  // Measures a process that exits, since its parent may ask for the peak. A parent that has never
  // asked gets that for its first children only, and for those that have mapped much.
  void before_exit(MemoryUse& parent);

  // These are the largest sizes measured. The process is measured before it gives much back.
  std::uint64_t peak_mapped = 0;
  std::uint64_t peak_resident = 0;
  std::uint64_t peak_resident_of_children = 0;
  bool asks_about_children = false;
  sim::RangeSet locked;  // mlock() has named these addresses.

 private:
  // Limits how often a process of a steady size is measured.
  struct Burst {
    Instant ends_at;
    int steady_measurements = 0;
    std::uint64_t changes = 0;  // The value of `changes_` when the burst began.
  };
  const MemorySizes& measure_within(Burst& burst, std::uint64_t notable_change);

  Process& process_;
  MemorySizes sizes_;
  Duration processor_time_when_measured_{-1};
  Burst recent_, rough_;
  std::uint64_t changes_ = 0;  // So many bytes were mapped or given back in all.
  std::uint64_t exited_children_ = 0;
  std::uint64_t break_ = 0;
  std::uint64_t released_ = 0;  // Since the last measurement.
  std::uint64_t released_limit_;
  std::uint64_t grown_ = 0;  // Since `calls_since_growth_` began.
  std::uint64_t calls_since_growth_;
  Instant next_check_;
};

// Returns the sum of what all processes are charged. `sizes` is MemoryUse::present or its like.
std::uint64_t used_memory(Kernel& kernel, const MemorySizes& (MemoryUse::*sizes)());
// Returns /proc/PID/oom_score. The process with the highest score is killed first, and 0 never.
std::uint64_t score_for_kill(const Process& process);
// Measures the process. If the machine's memory is used up, kills processes as Linux does.
// REQUIRES: the machine has a limit.
void enforce_memory_limit(Process& process);

}  // namespace keelson::packaged
