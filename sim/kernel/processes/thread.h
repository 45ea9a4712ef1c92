// Thread: a thread of a packaged program is a fiber of its machine. It lets the real thread run to
// its next system call, answers that, and suspends where the call waits.
#pragma once

#include <csignal>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>

#include "core/runtime/clock.h"
#include "core/runtime/sync.h"
#include "sim/kernel/processes/preemption.h"
#include "sim/kernel/tracing/tracee.h"
#include "sim/posix/description.h"

namespace keelson::packaged {

using posix::Outcome;

class Kernel;
class Process;

// What a handler of calls returns in the place of a result, beyond the kernel's errors.
constexpr Outcome kLetGo = -100'000;        // The real kernel executes the call.
constexpr Outcome kIsAnswered = -100'001;   // The thread's registers are as they should be.
constexpr Outcome kInterrupted = -100'002;  // A signal came: EINTR, or again after its handler.
constexpr Outcome kEndsWait = -100'003;     // The same, but always EINTR.

class Thread {
 public:
  Thread(Process& its_process, std::unique_ptr<Tracee> its_tracee, int its_id);

  // Runs the thread until it ends.
  void live();

  // Calls attempt() until it gives something else than -EAGAIN. After the deadline that is
  // `when_late`, and kInterrupted after a signal. Suspends.
  Outcome wait(const std::function<Outcome()>& attempt, Deadline deadline, Outcome when_late);
  // Suspends until the deadline, another's wake(), or a signal.
  enum class Wakeup { woken, late, signal };
  Wakeup sleep(Deadline deadline);
  // Ends sleep().
  void wake();
  // A signal has come: whoever sleeps looks whether the thread takes it.
  void look_at_signals();

  // The thread blocks the signals of the mask at this address as long as its present call waits, as
  // rt_sigsuspend(), ppoll() and their like say. 0 changes nothing. False: EFAULT.
  bool wait_with_mask(std::uint64_t address);

  // The system call that it makes, and where that is: "is in futex() at libc.so.6+0x85d16".
  std::string occupation();

  // True if there is a signal that the thread takes now.
  bool has_signal();

  Process& process;
  Tracee& tracee() const { return *tracee_; }
  const int id;
  std::uint64_t clear_at_end = 0;  // An address: set to 0 when the thread ends, for those who join.
  std::uint64_t robust_list = 0;   // The mutexes that it leaves behind, as set_robust_list() says.
  std::uint64_t calls = 0;         // How many it has made.
  std::map<int, siginfo_t> signals;
  bool is_over = false;  // It has called exit(), with this status.
  int exit_status = 0;

 private:
  void answer_call();
  void take_signal();
  // Signals that the thread does not block and the process does not ignore; 0: there is none.
  int next_signal();
  siginfo_t take(int signal);
  // Sends it to the real thread, which has it when it runs on.
  void send(int signal);
  void deliver(int signal, const siginfo_t& about);
  void end_wait_with_mask();

  const std::unique_ptr<Tracee> tracee_;
  std::uint64_t mask_address_ = 0;  // 0: the present call has no mask of its own.
  std::uint64_t mask_ = 0;
  std::optional<siginfo_t> sent_;  // What the program is to know of a signal on its way.
  long present_call_ = -1;         // The number of the call that it makes; -1: none.
  bool is_woken_ = false;
  int looks_ = 0;  // How often it was found silent since its last call.
  Preemption preemption_;
  WaitQueue wakeups_;
};

}  // namespace keelson::packaged
