// Process: what the kernel keeps of one running program: its descriptors, its threads, how it ends.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "core/runtime/env.h"
#include "core/runtime/task_group.h"
#include "sim/heap.h"
#include "sim/posix/completion_queue.h"
#include "sim/posix/description.h"
#include "sim/posix/file_system.h"
#include "sim/posix/kernel.h"
#include "sim/posix/mappings.h"
#include "sim/posix/program.h"
#include "sim/posix/threads.h"

namespace keelson::posix {

class Image;

constexpr int kProcessNumber = 100;  // It is the only one on its machine.

class Process : public Kernel {
 public:
  // The references outlive it.
  Process(Env& world, sim::Heap& its_heap, const Surroundings& its_surroundings, Image& its_image);

  // Runs `body`, whose result is the status, as the first thread, until the process ends.
  Exit run(std::function<int()> body);

  // --- for the calls of the program ---

  // One more thread, which begins when the present one waits.
  Thread& run_thread(std::string name, std::function<void(Thread&)> body);
  // Ends the present one.
  [[noreturn]] void end_thread(Thread& thread, void* result);

  // Ends the process, whichever thread asks. What atexit() has is done before, and streams are
  // flushed.
  [[noreturn]] void exit(int status);
  [[noreturn]] void end(int status, std::string why);
  // Returns -error for a missing feature that programs probe for, so that they can do without it.
  // The Exit names it if the program fails at once, or is ended because it keeps asking.
  Outcome refuse(const std::string& feature, int error);
  void at_exit(std::function<void()> handler) { at_exit_.push_back(std::move(handler)); }

  // The lowest free descriptor from `least` on refers to it from now on.
  int open(std::shared_ptr<Description> description, int least = 0);
  // Null: the descriptor is not open.
  std::shared_ptr<Description> find(int descriptor) const;
  // The same, of that kind; null if it is none.
  template <typename Kind>
  std::shared_ptr<Kind> find_as(int descriptor) const {
    return std::dynamic_pointer_cast<Kind>(find(descriptor));
  }
  void replace(int descriptor, std::shared_ptr<Description> description);
  bool close(int descriptor);

  // Puts the variables of this thread where the program reads those of the running one.
  void let_run(Thread& thread);
  // The thread is about to be forgotten.
  void let_go(const Thread& thread);

  // Has a signal handled by the present thread, or keeps it until no thread blocks it.
  void signal(int number);
  // The same by a thread of its own, beside all others.
  void signal_from_outside(int number);
  // Suspends until one of these is kept, and takes it. They are given as in Thread.
  int wait_for_signal(std::uint64_t numbers, Deadline deadline);
  // Handles signals that were kept while blocked and are no longer blocked.
  void handle_kept_signals();

  void spawn(std::string name, Task body) override {
    fibers_.spawn(std::move(name), std::move(body));
  }
  MappedFiles& mapped_files() override { return mappings; }

  sim::Heap& heap;
  Image& image;
  FileSystem files;
  Threads threads;
  Mappings mappings;
  std::map<int, void (*)(int)> signal_handlers;
  unsigned user = 0, group = 0;
  std::uint64_t alarms = 0;  // How often alarm() was called: the last one counts,
  Instant alarm_at = {};     // and rings then; 0: never.
  std::map<std::uint64_t, std::shared_ptr<CompletionQueue>> completions;  // Of io_setup().

 private:
  void wait_for_stop();

  // The thread whose variables are at the addresses that the program reads.
  Thread* running_ = nullptr;
  std::uint64_t kept_signals_ = 0;  // Signals that are kept while blocked, as in Thread.
  std::map<int, std::shared_ptr<Description>> descriptors_;
  std::vector<std::function<void()>> at_exit_;
  std::map<std::string, int> refusal_counts_;
  std::string last_refused_;
  Instant refused_at_ = {};
  Exit exit_;
  Event ended_;
  WaitQueue nothing_;  // What a thread waits for that has ended the process.
  TaskGroup fibers_;   // Last: they end before what they use.
};

// To the beginning of the present thread, whose fiber is being killed.
[[noreturn]] void leave_program();

// errno of the program's running thread.
int& error_of_program();

// One call of the program, from its begin to its end: put one at the top of each. While it waits,
// other threads run: errno and the like are put right when it returns.
class Call {
 public:
  Call();
  ~Call();
  Call(const Call&) = delete;
  Call& operator=(const Call&) = delete;

  Process& process() const;
  operator Process&() const { return process(); }
  Thread& thread() const { return thread_; }

  // What the program is told of an outcome (description.h): -1 and errno, or the value.
  long tell(Outcome outcome);

 private:
  Thread& thread_;
  const bool is_first_;  // It is not within another one, as that of a handler is.
};

}  // namespace keelson::posix
