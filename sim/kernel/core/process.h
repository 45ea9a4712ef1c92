// Process: what the simulated kernel keeps of a process.
#pragma once

#include <sys/resource.h>

#include <array>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "core/runtime/task_group.h"
#include "sim/kernel/core/busy_waits.h"
#include "sim/kernel/core/credentials.h"
#include "sim/kernel/core/descriptor_table.h"
#include "sim/kernel/core/path_context.h"
#include "sim/kernel/core/signal_timers.h"
#include "sim/kernel/core/thread.h"
#include "sim/true_time.h"

namespace keelson::packaged {

class AioContext;
class Mappings;
class MemoryUse;
struct Job;

// The top of the first thread's stack.
constexpr std::uint64_t kStackEnd = 0x7ffffffff000;

// What execve() has put into a process. fork() copies it.
struct LoadedProgram {
  Bytes command_line;  // Each argument ends with a zero byte.
  Bytes environment;   // The same.
  Bytes auxiliary_vector;
  std::uint64_t stack_begin = 0;
  std::uint64_t stack_pointer = 0;
  // The instructions that were replaced by a trap (tracing/injection.h), by address.
  std::map<std::uint64_t, Bytes> replaced;
};

// /proc/PID/io shows these.
struct IoCounts {
  std::uint64_t reads = 0;
  std::uint64_t writes = 0;
  std::uint64_t read_bytes = 0;
  std::uint64_t written_bytes = 0;
  std::uint64_t bytes_to_disk = 0;
};

class Process {
 public:
  Process(Kernel& its_kernel, Job& its_job, int its_id);
  // Kills what is left of the real process.
  ~Process();
  Process(const Process&) = delete;
  Process& operator=(const Process&) = delete;

  // Becomes a copy of its parent, as clone() does with these flags.
  void inherit(const Process& from, std::uint64_t clone_flags);
  // True while the parent of a vfork() has to wait.
  bool borrows_memory() const { return borrows_memory_ && !is_ending_; }
  // The first half of execve(): `caller` becomes the only thread, and moves to `tracee`.
  void begin_anew(Thread& caller, std::unique_ptr<Tracee> tracee);

  // Must follow each change of `limits`, and the loading of a program.
  void enforce_limit(int resource);

  // --- threads ---

  // `first_step` runs in the thread's fiber before its first instruction.
  Thread& add_thread(std::unique_ptr<Tracee> tracee, int thread_id,
                     std::function<void(Thread&)> first_step = {});
  // Null: there is none.
  Thread* find_thread(int thread_id) const;
  const std::map<int, std::unique_ptr<Thread>>& threads() const { return threads_; }
  // Suspends a thread of the process while that is stopped, and for ever if it is ending.
  void wait_until_it_may_run();

  // --- its end ---

  // The process ends with this status, as wait4() has it. Does nothing if it is already ending.
  void end(int wait_status, std::string why = {});
  // The same for a calling thread of the process.
  [[noreturn]] void end_here(int wait_status, std::string why = {});
  // The same, and reports the end as a crash.
  [[noreturn]] void crash_here(int signal, const std::string& why);
  // The same where the stack of `thread` can still be read.
  [[noreturn]] void crash_here(int signal, const std::string& why, Thread& thread,
                               const std::string& instruction);
  // Unwinds its fibers. REQUIRES: none of them calls this.
  void halt();
  bool is_ending() const { return is_ending_; }  // It stays true after the end.
  bool has_ended() const { return has_ended_; }
  int wait_status() const { return wait_status_; }
  const std::string& why() const { return why_; }

  // --- signals ---

  // Sends a signal to the process, or to that thread of it.
  void signal(const siginfo_t& about, Thread* thread = nullptr);
  Disposition& disposition(int signal) { return dispositions_.at(signal - 1); }
  const Disposition& disposition(int signal) const { return dispositions_.at(signal - 1); }
  // True if a signal of this number would do nothing when it is delivered.
  bool ignores(int signal) const;
  void discard_signals(std::uint64_t mask);
  bool is_stopped() const { return is_stopped_; }
  // Returns SIGCHLD's information about a change to this wait status.
  siginfo_t about_status(int wait_status) const;

  Kernel& kernel;
  Job& job;
  const int id;
  int parent = 1;
  std::optional<sim::TrueTime> disk_error_at;  // It has last got an error of the disk then.
  std::string disk_error;                      // See posix::Exit.
  int group;
  int session;
  Credentials credentials;
  std::array<rlimit, RLIM_NLIMITS> limits;
  DescriptorTable descriptors{*this};
  PathContext paths;
  std::shared_ptr<Mappings> mappings;         // Null after the process has ended.
  std::shared_ptr<Description> program_file;  // The same. /proc/PID/exe leads to it.
  std::string executable;                     // The path of that file.
  LoadedProgram loaded;
  std::map<std::uint64_t, std::shared_ptr<AioContext>> aio_contexts;  // By their rings' addresses.

  PendingSignals signals;  // Any of its threads may take these.
  SignalTimers timers{*this};
  int unreported_status = 0;  // A stop or continuation that wait4() has not returned yet.
  int signal_at_end = SIGCHLD;
  int signal_at_parents_end = 0;
  bool adopts_orphans = false;
  bool has_executed = false;
  bool is_dumpable = true;
  bool gains_no_privileges = false;
  Instant started_at;
  Instant may_read_slowly_at;  // See ClockPage::may_read_slowly.
  Duration processor_time{0};
  Duration processor_time_of_children{0};
  const std::unique_ptr<MemoryUse> memory;
  int score_adjustment = 0;  // It is /proc/PID/oom_score_adj.
  IoCounts io;
  GrowingWork growing_work;

  pid_t real_id = 0;  // The real kernel knows it by this.
  // The real descriptor that open_in_program() made last, with its flags and its file.
  struct RealFile {
    std::array<std::uint64_t, 3> key = {};
    long descriptor = -1;
  } real_file;

 private:
  // The thread has ended by itself, and the process too if it was the last one.
  void on_end(Thread& thread);
  void release();
  void kill_real_process();
  void tell_parent_of_job_control(int status);

  std::array<Disposition, kSignals> dispositions_ = {};
  std::map<int, std::unique_ptr<Thread>> threads_;
  bool borrows_memory_ = false;
  bool is_stopped_ = false;
  bool is_ending_ = false;
  bool has_ended_ = false;
  int wait_status_ = 0;
  std::string why_;
  WaitQueue continued_;
  TaskGroup fibers_;  // Last: they end before what they use.
};

}  // namespace keelson::packaged
