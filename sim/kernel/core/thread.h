// Thread: a thread of a program is a fiber of its machine. It lets the real thread run to its next
// system call, answers that, and suspends where the call waits.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "core/runtime/clock.h"
#include "core/runtime/sync.h"
#include "sim/kernel/core/busy_waits.h"
#include "sim/kernel/core/calls.h"
#include "sim/kernel/core/hooks.h"
#include "sim/kernel/core/preemption.h"
#include "sim/kernel/core/signals.h"
#include "sim/kernel/resources.h"
#include "sim/kernel/tracing/tracee.h"

namespace keelson::packaged {

class Description;
class Kernel;
class Process;

// A thread can set and read these. They do not change when it runs.
struct Scheduling {
  int nice = 0;
  int policy = 0;
  int priority = 0;
  ProcessorSet affinity = {};
  std::uint32_t processor = 0;  // It runs on the first one of its affinity.

  // REQUIRES: the set is not empty.
  void set_affinity(const ProcessorSet& set) {
    affinity = set;
    for (processor = 0; !set.test(processor);) ++processor;
  }
};

class Thread {
 public:
  Thread(Process& its_process, std::unique_ptr<Tracee> its_tracee, int its_id);

  // Runs the thread until it ends.
  void live();

  // --- waiting ---

  // Calls attempt() until it returns something other than -EAGAIN, each time after
  // Kernel::changed(). Returns `when_late` after the deadline, and kInterrupted after a signal.
  Outcome wait(const std::function<Outcome()>& attempt, Deadline deadline, Outcome when_late);
  // The same, for an attempt that can succeed only after one of these descriptions has changed.
  // The changes of others then cost nothing. Null entries are ignored.
  using Sources = std::function<std::vector<Description*>()>;
  Outcome wait_on(const Sources& sources, const std::function<Outcome()>& attempt,
                  Deadline deadline, Outcome when_late);
  // Suspends until the deadline, a call of wake(), or a signal.
  enum class Wakeup { woken, late, signal };
  Wakeup sleep(Deadline deadline);
  void wake();
  // Ends the present wait. The thread then makes the same call again.
  void repeat_call();

  // --- signals ---

  // Blocks the signals of the mask at this address while the present call waits, as ppoll() and its
  // like ask. 0 changes nothing. False: EFAULT.
  bool wait_with_mask(std::uint64_t address);
  // Sends this thread a signal that its own call has caused, such as SIGPIPE or SIGXFSZ.
  void raise(int signal);
  // True if a signal is pending that interrupts a call.
  bool has_signal();
  // A signal has come: a sleeping thread looks whether it takes it.
  void look_at_signals() { wakeups_.notify_all(); }
  // Returns the mask of the signals that are pending for the thread or its process.
  std::uint64_t pending_signals() const;
  // Removes and returns the lowest pending signal of the mask.
  std::optional<siginfo_t> take_one_of(std::uint64_t mask);

  // Returns the call that it makes, and where: "is in futex() at libc.so.6+0x85d16".
  std::string occupation();
  bool is_in_call() const { return present_call_ != -1; }

  Tracee& tracee() const { return *tracee_; }
  // After execve() the thread goes on in a new real process. Returns the old real thread.
  std::unique_ptr<Tracee> move_to(std::unique_ptr<Tracee> tracee);

  Process& process;
  Kernel& kernel;
  int id;
  std::string name;                // As PR_SET_NAME sets it.
  std::uint64_t clear_at_end = 0;  // This address is set to 0 when the thread ends, for joiners.
  std::uint64_t robust_list = 0;   // The mutexes that it holds, as set_robust_list() says.
  std::uint64_t calls = 0;         // How many it has made.
  Duration processor_time{0};
  Scheduling scheduling;
  int yields_in_a_row = 0;       // Calls of sched_yield() with no other call in between.
  std::int64_t clock_reads = 0;  // It has read a clock this often since its last other call.
  PendingSignals signals;
  std::optional<Deadline> waits_until;  // It is set while the thread is in wait() or sleep().
  sim::TrueTime waits_since;
  bool is_over = false;  // It has called exit(), with this status.
  int exit_status = 0;
  Outcome last_outcome = 0;  // Its last system call had this result.
  Fiber* fiber = nullptr;    // Null after live() has returned.

 private:
  bool wait_for_change(const Sources& sources, Deadline deadline);
  Tracee::Stop run_turn();
  ThreadHooks::Taken offer_to_hooks(Tracee::Stop stop);
  void spend_time_of_call();
  void answer_call();
  void slow_down_polling();
  void end_clock_reads();
  void on_real_signal();

  void take_signal();
  // Returns a signal that the thread does not block and the process does not ignore, or 0.
  int next_signal();
  // Removes that signal from the pending ones. Ends the process if it has no handler.
  siginfo_t take(int signal);
  // Sends it to the real thread, which gets it when it runs on.
  void send(int signal);
  void deliver(const siginfo_t& about);
  void end_wait_with_mask();

  std::unique_ptr<Tracee> tracee_;
  std::uint64_t mask_address_ = 0;  // 0: the present call has no mask of its own.
  std::uint64_t mask_ = 0;
  long present_call_ = -1;  // The number of the call that it makes; -1: none.
  bool is_woken_ = false;
  bool repeats_call_ = false;
  int empty_polls_ = 0;  // This many calls in a row have found nothing, without waiting.
  BusyWaits busy_waits_;
  Preemption preemption_;
  WaitQueue wakeups_;
};

}  // namespace keelson::packaged
