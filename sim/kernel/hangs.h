// Tells a scenario about the threads of a machine that does not get on.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "sim/kernel/source_line.h"
#include "sim/true_time.h"

namespace keelson::sim {
class Machine;
}  // namespace keelson::sim

namespace keelson::packaged {

struct Standstill {
  // Each of these threads waits for the next, and the last for the first. Without a circle, all
  // threads of the machine wait, and no timer or socket could wake one.
  std::vector<int> circle;
  bool is_total = false;
  sim::TrueTime since;

  bool operator==(const Standstill&) const = default;
};

// A thread that was just woken still seems to wait, so the caller has to see this result twice.
std::optional<Standstill> find_standstill(const sim::Machine& machine);

// A thread *loops* if it has made very many system calls without waiting, moving data or coming to
// a new path. Simulated time would hardly pass, so each further call of that
// thread takes a millisecond.
class LoopWatcher {
 public:
  virtual ~LoopWatcher() = default;

  // `program` is Program::name. Returns how many calls make a loop, or nothing to leave it alone.
  virtual std::optional<std::uint64_t> calls_of_loop(const sim::Machine& machine,
                                                     const std::string& program) const = 0;
  // It is told of each slowed call. Those of this loop have taken `length` so far.
  virtual void on_loop(const sim::Machine& machine, int thread, sim::Duration length) = 0;
};
// REQUIRES: the machine's kernel runs, and the watcher outlives its threads.
void watch_loops(const sim::Machine& machine, LoopWatcher& watcher);

struct ThreadState {
  std::string name;                    // "thread 101".
  std::string state = {};              // "waits for the mutex till, which thread 102 holds".
  std::vector<SourceLine> stack = {};  // The innermost frame comes first.
};

enum class Runtime : std::uint8_t { native, go, java, python };

struct ProcessState {
  int id = 0;
  std::string program;  // It is Program::name.
  std::string executable;
  std::string command_line;  // Each argument ends with a zero byte.
  Runtime runtime = Runtime::native;
  std::vector<ThreadState> threads = {};
};

// This changes nothing in the run.
std::vector<ProcessState> inspect_processes(const sim::Machine& machine);

// Makes Go, Java or Python print its own stacks when the machine next runs. The process is of no
// further use: its output goes to stack_dumps(), and it cannot exit.
void ask_for_stacks(const sim::Machine& machine, int process);

// Returns what processes have printed of their stacks, by their ids.
std::map<int, std::string> stack_dumps(const sim::Machine& machine);

// From now on, a Go program that panics puts the stacks of all its goroutines into `dump`, which
// outlives the machine's threads. The run stays the same. REQUIRES: the machine's kernel runs.
void keep_stacks_of_panics(const sim::Machine& machine, std::string& dump);

}  // namespace keelson::packaged
