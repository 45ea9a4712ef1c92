// Tested by tests/sim/kernel/program_test.cc.
#include "sim/kernel/processes/thread.h"

#include <fmt/format.h>
#include <sys/syscall.h>

#include <array>
#include <utility>

#include "core/base/check.h"
#include "sim/kernel/calls/call_text.h"
#include "sim/kernel/calls/sites.h"
#include "sim/kernel/calls/table.h"
#include "sim/kernel/debugger/debugger.h"
#include "sim/kernel/job.h"
#include "sim/kernel/kernel.h"
#include "sim/kernel/tracing/injection.h"
#include "sim/kernel/tracing/spins.h"
#include "sim/machine.h"
#include "sim/world.h"

namespace keelson::packaged {

namespace {

// A thread that was looked at so often without a system call in between, which takes some 20 s,
// will not make one.
constexpr int kMostLooks = 13;

Outcome refuse_call(Thread& thread, const Arguments& call) {
  // Programs probe for calls that are newer than Linux 6.1, and do without them.
  const std::string_view name = system_call(call.number).name;
  return name.empty() ? -ENOSYS : thread.kernel.unsupported(fmt::format("{}()", name), -ENOSYS);
}

// Runs the call's handler, between the two points at which a fault can be aimed.
Outcome handle_call(Thread& thread, const Arguments& call) {
  const Handler known = system_call(call.number).handler;
  const Handler handler = known != nullptr ? known : refuse_call;
  const auto& on_site = thread.process.job.program.on_site;
  const std::optional<Site> site = on_site ? site_of(thread, call) : std::nullopt;
  if (!site) return handler(thread, call);
  if (on_site(*site, false)) return -EIO;
  thread.process.wait_until_it_may_run();
  const Outcome outcome = handler(thread, call);
  if (outcome >= 0) (void)on_site(*site, true);
  return outcome;
}

}  // namespace

Thread::Thread(Process& its_process, std::unique_ptr<Tracee> its_tracee, int its_id)
    : process(its_process),
      kernel(its_process.kernel),
      id(its_id),
      tracee_(std::move(its_tracee)),
      preemption_(*this),
      wakeups_(kernel.env.scheduler) {}

std::unique_ptr<Tracee> Thread::move_to(std::unique_ptr<Tracee> tracee) {
  CHECK(tracee != nullptr);
  robust_list = clear_at_end = 0;
  return std::exchange(tracee_, std::move(tracee));
}

void Thread::live() {
  // The moment of a silent stop depends on the real clock, so no signal may arrive there.
  bool may_take_signal = true;
  while (!is_over) {
    process.wait_until_it_may_run();
    if (may_take_signal && !tracee_->is_given_signal() && !tracee_->has_more_to_tell()) {
      take_signal();
    }
    may_take_signal = true;
    switch (run_turn()) {
      case Tracee::Stop::call:
        looks_ = 0;
        answer_call();
        break;
      case Tracee::Stop::signal:
        on_real_signal();
        break;
      case Tracee::Stop::silent:
        may_take_signal = on_silence();
        break;
      case Tracee::Stop::ended:
        // The real kernel ends a process whose fault finds its signal blocked or ignored.
        if (const int signal = tracee_->end_signal(); signal != SIGKILL && signal != 0) {
          process.crash_here(signal, "ended by " + name_of_signal(signal));
        }
        kernel.give_up(
            fmt::format("{} was killed from outside the simulation", process.executable));
        process.end_here(SIGKILL);
    }
  }
}

Tracee::Stop Thread::run_turn() {
  if (Debugger* const debugger = Debugger::present()) debugger->before_run(*this);
  Clocks& clocks = kernel.clocks;
  clocks.begin_turn();
  const Instant began = clocks.now();
  const Tracee::Stop stop = tracee_->run(looks_);
  if (stop == Tracee::Stop::call) clocks.spend(Clocks::kTimeOfCall);
  processor_time += clocks.now() - began;
  process.processor_time += clocks.now() - began;
  return stop;
}

bool Thread::on_silence() {
  if (is_spinning(*tracee_)) {
    kernel.clocks.spend(std::chrono::milliseconds(1));
    kernel.clocks.end_turn();
    looks_ = 0;
    return true;
  }
  if (++looks_ > kMostLooks) {
    kernel.give_up(fmt::format("{} has run for 20 s without a system call, and is at {}",
                               process.executable, place_of(*this, tracee_->registers().rip)));
    process.end_here(SIGKILL);
  }
  return false;
}

void Thread::answer_call() {
  const user_regs_struct registers = tracee_->registers();
  const Arguments call = {.number = static_cast<int>(registers.orig_rax),
                          .values = {registers.rdi, registers.rsi, registers.rdx, registers.r10,
                                     registers.r8, registers.r9}};
  kernel.clocks.end_turn();
  process.wait_until_it_may_run();
  present_call_ = call.number;
  ++calls;
  if (call.number != SYS_sched_yield) yields_in_a_row = 0;
  if (Debugger* const debugger = Debugger::present()) debugger->on_call(*this);
  // execve() leaves no memory in which its arguments could be read afterwards.
  const bool is_read_early = (call.number == SYS_execve || call.number == SYS_execveat) &&
                             kernel.machine.world().trace().is_told(sim::Kind::call);
  const std::string text_before = is_read_early ? text_of_call(*tracee_, call, 0) : "";
  const Outcome outcome = handle_call(*this, call);
  record(call, outcome, text_before);
  present_call_ = -1;
  const bool is_interrupted = outcome == kInterrupted || outcome == kEndsWait;
  if (is_interrupted && mask_address_ != 0) {
    end_wait_with_mask();
  } else if (is_interrupted) {
    tracee_->interrupt(outcome == kInterrupted);
  } else if (outcome == kLetGo && !is_over && pending_signals() != 0) {
    // The call may block or unblock a pending signal, so it has to end before that is looked at.
    tracee_->execute();
  } else if (outcome != kLetGo && outcome != kIsAnswered) {
    CHECK(outcome > kLetGo);
    tracee_->answer(outcome);
  }
  mask_address_ = 0;
  if (!is_over && !is_interrupted) preemption_.after_call();
}

void Thread::record(const Arguments& call, Outcome outcome, const std::string& text_before) {
  // Registers that are no arguments may hold anything.
  std::array<std::uint64_t, 9> words = {static_cast<std::uint64_t>(id),
                                        static_cast<std::uint64_t>(call.number),
                                        static_cast<std::uint64_t>(outcome)};
  std::copy_n(call.values.begin(), system_call(call.number).arguments.size(), words.begin() + 3);
  const BytesView bytes(reinterpret_cast<const char*>(words.data()), sizeof words);
  sim::Machine& machine = kernel.machine;
  machine.world().trace().record(machine.index(), sim::Kind::call, hash64(bytes), [&] {
    return fmt::format("{} thread {} #{} {} = {}", process.executable, id, calls,
                       text_before.empty() ? text_of_call(*tracee_, call, outcome) : text_before,
                       text_of_outcome(outcome));
  });
}

std::string Thread::occupation() {
  const std::string place = place_of(*this, tracee_->registers().rip);
  return is_in_call() ? fmt::format("is in {}() at {}", name_of_call(present_call_), place)
                      : "is at " + place;
}

// --- waiting ---

Outcome Thread::wait(const std::function<Outcome()>& attempt, Deadline deadline,
                     Outcome when_late) {
  while (true) {
    process.wait_until_it_may_run();
    const Outcome outcome = attempt();
    if (outcome != -EAGAIN) return outcome;
    if (has_signal()) return kInterrupted;
    if (kernel.wait_for_change(deadline)) continue;
    const Outcome last = attempt();
    return last == -EAGAIN ? when_late : last;
  }
}

Thread::Wakeup Thread::sleep(Deadline deadline) {
  is_woken_ = false;
  while (!is_woken_) {
    if (has_signal()) return Wakeup::signal;
    if (!wakeups_.wait(deadline) && !is_woken_) return Wakeup::late;
  }
  return Wakeup::woken;
}

void Thread::wake() {
  CHECK(!is_over);
  is_woken_ = true;
  wakeups_.notify_all();
}

}  // namespace keelson::packaged
