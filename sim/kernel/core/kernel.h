// Kernel: the simulated Linux kernel of one machine, from its start until it stops or loses power.
#pragma once

#include <list>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "core/runtime/env.h"
#include "core/runtime/task_group.h"
#include "sim/kernel/core/clocks.h"
#include "sim/kernel/core/process.h"
#include "sim/kernel/core/upper_layers.h"
#include "sim/kernel/resources.h"
#include "sim/kernel/tracing/one_core.h"
#include "sim/kernel/tracing/watch.h"
#include "sim/true_time.h"

namespace keelson::sim {
class Machine;
}  // namespace keelson::sim

namespace keelson::packaged {

class FileSystem;
class Futexes;
class NetworkStack;
class Observer;
class SystemV;
struct Program;

// It ends in this order: its fibers, the processes with their descriptors, the network stack, the
// file system.
class Kernel {
 public:
  // The references outlive it. These two are in start/assembly.cc, which knows all parts.
  Kernel(Env& world, sim::Machine& its_machine, const Program& program);
  ~Kernel();

  // Something may have become ready: every thread in wait_for_change() tries again.
  void changed() { changes_.notify_all(); }
  // Suspends until then. False: the deadline came first.
  bool wait_for_change(Deadline deadline);
  // True once so many threads have waited there that each should watch its own descriptions.
  bool is_crowded() const { return is_crowded_.value_or(false); }
  // Starts a fiber of the kernel's own, which ends with it. Does nothing while the kernel is being
  // destroyed, so destructors may call it.
  void spawn(std::string name, Task body);

  // Records that a program asked for something that Linux has and the simulator lacks, such as
  // "socket(AF_PACKET)". Reports of failures list it. Returns `error`.
  Outcome unsupported(const std::string& what, Outcome error);
  // Ends all programs, because one of them has met a limit of the simulator.
  void give_up(const std::string& why);
  // The same if this computer is the cause.
  void give_up_for_host(const std::string& why);
  // Fills the bytes from the seed.
  void fill_randomly(std::span<char> into);
  // Returns a new inode number for a pipe, a socket or the like.
  std::uint64_t next_inode() { return ++last_inode_; }

  // Adds a process without threads.
  Process& add_process(Job& job);
  // Null: there is none.
  Process* find_process(int id);
  Thread* find_thread(int id);
  // Removes a process that has ended and was waited for.
  void forget(int id) { processes_.erase(id); }
  // Removes all processes of the job at once, without telling any other. Never suspends.
  void forget(const Job& job);
  // Numbers processes and threads alike.
  int next_id() { return next_id_++; }
  // The process has ended, and its threads with it.
  void on_end(Process& process);
  // A signal has become pending.
  void on_signal();
  // These descriptions become readable by what happens to signals and processes.
  void watch_processes(std::weak_ptr<Description> description);
  const std::map<int, std::unique_ptr<Process>>& processes() const { return processes_; }
  std::size_t thread_count() const;

  FileSystem& files() { return *files_; }
  NetworkStack& network() { return *network_; }
  Futexes& futexes() { return *futexes_; }
  SystemV& system_v() { return *system_v_; }

  Env& env;
  sim::Machine& machine;
  std::string host_name;
  const std::map<std::string, std::string> hosts;  // The machines' names by IPv4 address.
  const std::string root;                          // As in Program.
  const Resources resources;
  // Monitors read these in /proc and /sys.
  struct Counts {
    Duration processor_time_of_ended{0};
    std::uint64_t peak_memory_bytes = 0;
    std::uint64_t kills_for_memory = 0;
  } counts;
  Clocks clocks;
  // The observer of the program whose call began last, while it lasts, if it watches changes.
  Observer* change_observer = nullptr;
  std::optional<sim::TrueTime> disk_error_of_caller;  // See inspection.h.
  const UpperLayers& upper;
  std::list<std::unique_ptr<ThreadHooks>> hooks;  // One may be added while another suspends.
  int running_timers = 0;                         // So many IntervalTimers are going to expire.

 private:
  void adopt_children_of(const Process& process);
  void tell_parent(Process& process);

  const OneCore one_core_;
  const WatchTimer watch_timer_;
  const std::unique_ptr<Random> random_;
  bool is_ending_ = false;
  int next_id_ = 100;
  std::uint64_t last_inode_ = 1000;
  std::set<std::string> unsupported_;
  std::vector<std::weak_ptr<Description>> watchers_;
  WaitQueue changes_;
  int waiters_for_change_ = 0;
  std::optional<bool> is_crowded_;
  std::unique_ptr<FileSystem> files_;
  std::unique_ptr<NetworkStack> network_;
  std::unique_ptr<Futexes> futexes_;
  std::unique_ptr<SystemV> system_v_;
  std::map<int, std::unique_ptr<Process>> processes_;
  TaskGroup fibers_;
};

}  // namespace keelson::packaged
