// Process: what the simulated kernel keeps of a packaged program's process.
#pragma once

#include <array>
#include <csignal>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "core/runtime/task_group.h"
#include "sim/kernel/processes/thread.h"
#include "sim/posix/description.h"
#include "sim/posix/program.h"

namespace keelson::packaged {

class Kernel;

// How a process handles a signal, as it has told rt_sigaction().
struct Disposition {
  std::uint64_t handler = 0;  // SIG_DFL, SIG_IGN, or the address of a function.
  std::uint64_t flags = 0;
};

class Process {
 public:
  Process(Kernel& its_kernel, int its_id, int its_parent);
  // Kills what is left of the real one.
  ~Process();
  Process(const Process&) = delete;
  Process& operator=(const Process&) = delete;

  // Becomes a copy of its parent, as after fork(). One of vfork() borrows its parent's memory until
  // it executes a program, or ends.
  void inherit(const Process& from, bool borrows_memory);
  bool borrows_memory() const { return borrows_memory_ && !is_ending_; }
  // It now runs another program, whose file this is.
  void on_exec(std::string path);

  // --- threads ---

  Thread& add_thread(std::unique_ptr<Tracee> tracee, int id);
  // Null: there is none.
  Thread* find_thread(int id);
  const std::map<int, std::unique_ptr<Thread>>& threads() const { return threads_; }

  // --- its end ---

  // The process ends with this status, as wait4() has it. Returns if its caller belongs to another
  // process. Does nothing if the process is already ending.
  void end(int wait_status, std::string why = {});
  // The same for a calling thread of the process.
  [[noreturn]] void end_here(int wait_status, std::string why = {});
  bool has_ended() const { return has_ended_; }
  int wait_status() const { return wait_status_; }
  const std::string& why() const { return why_; }

  // --- descriptors ---

  int open(std::shared_ptr<posix::Description> description, bool closes_on_exec, int least = 0);
  // Null: the descriptor is not open.
  std::shared_ptr<posix::Description> find(int descriptor) const;
  template <typename Kind>
  std::shared_ptr<Kind> find_as(int descriptor) const {
    return std::dynamic_pointer_cast<Kind>(find(descriptor));
  }
  void replace(int descriptor, std::shared_ptr<posix::Description> description,
               bool closes_on_exec);
  bool close(int descriptor);
  bool closes_on_exec(int descriptor) const;
  void set_closes_on_exec(int descriptor, bool closes);
  std::vector<int> descriptors() const;

  // --- signals ---

  // Sends one to the process, or to that thread of it.
  void signal(int number, const siginfo_t& about, Thread* thread = nullptr);
  // Sends it SIGALRM after that span, and then at each interval unless that is 0. A span of 0 ends
  // the earlier setting.
  void set_alarm(Duration span, Duration interval);
  // True if a signal of this number would do nothing.
  bool ignores(int signal) const;
  // Pending signals that any thread may take.
  std::map<int, siginfo_t> signals;
  std::array<Disposition, 65> dispositions = {};

  Kernel& kernel;
  const int id;
  pid_t real_id = 0;  // By which the real kernel knows it.
  int parent;
  int group;
  int session;
  unsigned user = 0, group_of_user = 0;
  std::string working_directory = "/";
  std::string executable;  // The path of its program.
  int mask_of_modes = 022;
  // Instructions of its code that read the processor's time, by address, and their lengths. Others
  // that trap are in their place (loader.h).
  std::map<std::uint64_t, std::size_t> replaced;
  // The file that it mapped last, and the real descriptor that it still has of it.
  std::weak_ptr<posix::Description> mapped_file;
  long mapped_descriptor = -1;

 private:
  struct Open {
    std::shared_ptr<posix::Description> description;
    bool closes_on_exec = false;
  };

  // The thread has ended by itself, and the process too if it was the last one.
  void on_end(Thread& thread);
  void reap();

  std::map<int, Open> descriptors_;
  std::map<int, std::unique_ptr<Thread>> threads_;
  std::uint64_t alarm_settings_ = 0;  // A fiber that waits for an earlier setting gives up.
  bool borrows_memory_ = false;
  bool is_ending_ = false;
  bool has_ended_ = false;
  int wait_status_ = 0;
  std::string why_;
  WaitQueue nothing_;  // A thread that has ended its process waits here to be killed.
  TaskGroup fibers_;   // Last: they end before what they use.
};

}  // namespace keelson::packaged
