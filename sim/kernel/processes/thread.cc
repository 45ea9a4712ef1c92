// Tested by tests/sim/kernel/program_test.cc.
#include "sim/kernel/processes/thread.h"

#include <fmt/format.h>
#include <sys/ptrace.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <array>
#include <cstring>

#include "core/base/check.h"
#include "sim/kernel/calls/calls.h"
#include "sim/kernel/debugger/debugger.h"
#include "sim/kernel/kernel.h"
#include "sim/kernel/processes/loader.h"
#include "sim/kernel/calls/memory.h"
#include "sim/kernel/tracing/spins.h"
#include "sim/machine.h"
#include "sim/world.h"

namespace keelson::packaged {

namespace {

// A thread that was looked at so often without a system call in between, which takes some 20 s,
// will not make one.
constexpr int kMostLooks = 13;

std::uint64_t bit_of(int signal) {
  CHECK(signal >= 1 && signal <= 64);
  return std::uint64_t{1} << (signal - 1);
}

void record(Thread& thread, const Arguments& call, Outcome outcome) {
  const std::array<std::uint64_t, 9> words = {static_cast<std::uint64_t>(thread.id),
                                              static_cast<std::uint64_t>(call.number),
                                              call[0],
                                              call[1],
                                              call[2],
                                              call[3],
                                              call[4],
                                              call[5],
                                              static_cast<std::uint64_t>(outcome)};
  const BytesView octets(reinterpret_cast<const char*>(words.data()), sizeof words);
  sim::Machine& machine = thread.process.kernel.machine;
  machine.world().trace().record(machine.index(), sim::Kind::call, hash64(octets), [&] {
    return fmt::format("{} thread {} #{} {}({:x}, {:x}, {:x}, {:x}, {:x}, {:x}) = {}",
                       thread.process.executable, thread.id, thread.calls,
                       name_of_call(call.number), call[0], call[1], call[2], call[3], call[4],
                       call[5], outcome);
  });
}

}  // namespace

Thread::Thread(Process& its_process, std::unique_ptr<Tracee> its_tracee, int its_id)
    : process(its_process),
      id(its_id),
      tracee_(std::move(its_tracee)),
      preemption_(*this),
      wakeups_(its_process.kernel.env.scheduler) {}

void Thread::live() {
  Clocks& clocks = process.kernel.clocks;
  while (!is_over) {
    if (!tracee_->is_given_signal() && !tracee_->has_more_to_tell()) take_signal();
    if (Debugger* const debugger = Debugger::present()) debugger->before_run(*this);
    clocks.begin_turn();
    const Tracee::Stop stop = tracee_->run(looks_);
    switch (stop) {
      case Tracee::Stop::call:
        looks_ = 0;
        clocks.end_turn();
        answer_call();
        break;
      case Tracee::Stop::signal:
        if (Debugger* const debugger = Debugger::present(); debugger && debugger->on_trap(*this)) {
          break;
        }
        // Only the thread's own instructions can have caused it: all others are simulated.
        if (!emulate_instruction(*this)) {
          siginfo_t about = {};
          CHECK(ptrace(PTRACE_GETSIGINFO, tracee_->id(), nullptr, &about) == 0);
          const bool is_sent = sent_ && (*sent_).si_signo == about.si_signo;
          if (is_sent) about = *std::exchange(sent_, std::nullopt);
          // The real kernel tells of real children.
          if (is_sent || about.si_signo != SIGCHLD) deliver(tracee_->stop_signal(), about);
        }
        break;
      case Tracee::Stop::silent:
        // When this comes depends on the real clock, so it must change nothing by itself.
        if (is_spinning(*tracee_)) {
          clocks.spend(std::chrono::milliseconds(1));
          clocks.end_turn();
          looks_ = 0;
        } else if (++looks_ > kMostLooks) {
          process.end_here(SIGKILL, fmt::format("it turns without a system call, and is at {}",
                                                place_of(*this, tracee_->registers().rip)));
        }
        break;
      case Tracee::Stop::ended:
        process.end_here(SIGKILL, "killed from outside the simulation");
    }
  }
}

void Thread::answer_call() {
  const user_regs_struct registers = tracee_->registers();
  const Arguments call = {.number = static_cast<long>(registers.orig_rax),
                          .values = {registers.rdi, registers.rsi, registers.rdx, registers.r10,
                                     registers.r8, registers.r9}};
  const Handler handler = find_handler(call.number);
  if (handler == nullptr) {
    process.kernel.give_up(fmt::format("{}() is not there; {} called it", name_of_call(call.number),
                                       process.executable));
    process.end_here(SIGSYS);
  }
  present_call_ = call.number;
  ++calls;
  if (Debugger* const debugger = Debugger::present()) debugger->on_call(*this);
  const Outcome outcome = handler(*this, call);
  record(*this, call, outcome);
  present_call_ = -1;
  if (mask_address_ != 0 && (outcome == kInterrupted || outcome == kEndsWait)) {
    end_wait_with_mask();
  } else if (outcome == kInterrupted || outcome == kEndsWait) {
    tracee_->interrupt(outcome == kInterrupted);
  } else if (outcome != kLetGo && outcome != kIsAnswered) {
    CHECK(outcome > kLetGo);
    tracee_->answer(outcome);
  }
  mask_address_ = 0;
  if (!is_over && outcome != kInterrupted && outcome != kEndsWait) preemption_.after_call();
}

std::string Thread::occupation() {
  const std::string place = place_of(*this, tracee_->registers().rip);
  return present_call_ == -1 ? "is at " + place
                             : fmt::format("is in {}() at {}", name_of_call(present_call_), place);
}

// --- waiting ---

Outcome Thread::wait(const std::function<Outcome()>& attempt, Deadline deadline,
                     Outcome when_late) {
  while (true) {
    const Outcome outcome = attempt();
    if (outcome != -EAGAIN) return outcome;
    if (has_signal()) return kInterrupted;
    if (process.kernel.wait_for_change(deadline)) continue;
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

void Thread::look_at_signals() {
  wakeups_.notify_all();
}

// --- signals ---

int Thread::next_signal() {
  if (signals.empty() && process.signals.empty()) return 0;
  std::uint64_t blocked = mask_;
  if (mask_address_ == 0) {
    CHECK(ptrace(PTRACE_GETSIGMASK, tracee_->id(), sizeof blocked, &blocked) == 0);
  }
  for (auto* const pending : {&signals, &process.signals}) {
    for (auto next = pending->begin(); next != pending->end();) {
      const int signal = next->first;
      if ((blocked & bit_of(signal)) != 0) {
        ++next;
      } else if (process.ignores(signal)) {
        next = pending->erase(next);
      } else {
        return signal;
      }
    }
  }
  return 0;
}

bool Thread::has_signal() {
  return next_signal() != 0;
}

bool Thread::wait_with_mask(std::uint64_t address) {
  if (address == 0) return true;
  const auto mask = read_value<std::uint64_t>(*tracee_, address);
  if (!mask) return false;
  mask_ = *mask;
  mask_address_ = address;
  return true;
}

siginfo_t Thread::take(int signal) {
  auto& pending = signals.contains(signal) ? signals : process.signals;
  CHECK(pending.contains(signal));
  const siginfo_t about = pending.at(signal);
  pending.erase(signal);
  if (process.dispositions.at(static_cast<std::size_t>(signal)).handler == 0) {
    process.end_here(signal, fmt::format("ended by SIG{}", sigabbrev_np(signal)));
  }
  return about;
}

void Thread::send(int signal) {
  CHECK(syscall(SYS_tgkill, process.real_id, tracee_->id(), signal) == 0);
}

void Thread::take_signal() {
  const int signal = next_signal();
  if (signal == 0) return;
  const siginfo_t about = take(signal);
  // A signal can be handed to a traced thread only when the real kernel is about to deliver it.
  send(signal);
  while (tracee_->run() != Tracee::Stop::signal || tracee_->stop_signal() != signal) {
    CHECK(!tracee_->has_ended());
  }
  deliver(signal, about);
}

// The real kernel does the last moment of the wait: it knows how to bring back the thread's own
// mask after the handler.
void Thread::end_wait_with_mask() {
  const int signal = next_signal();
  CHECK(signal != 0);
  sent_ = take(signal);
  (*sent_).si_signo = signal;
  send(signal);
  user_regs_struct registers = tracee_->registers();
  registers.orig_rax = SYS_rt_sigsuspend;
  registers.rdi = mask_address_;
  registers.rsi = sizeof mask_;
  tracee_->set_registers(registers);
}

void Thread::deliver(int signal, const siginfo_t& about) {
  const Disposition& how = process.dispositions[static_cast<std::size_t>(signal)];
  if (how.handler == 0) {
    if (Debugger* const debugger = Debugger::present()) debugger->on_crash(*this, signal);
    process.end_here(signal, fmt::format("ended by SIG{} at {}", sigabbrev_np(signal),
                                         place_of(*this, tracee_->registers().rip)));
  }
  siginfo_t told = about;
  CHECK(ptrace(PTRACE_SETSIGINFO, tracee_->id(), nullptr, &told) == 0);
  tracee_->give_signal(signal);
}

}  // namespace keelson::packaged
