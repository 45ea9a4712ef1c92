// A thread gets its signals here. The real kernel knows which signals it blocks, and builds the
// frames of its handlers. The simulator decides which thread gets which signal, and when.
// Tested by tests/sim/kernel/both/signal_checks.py.
#include <fmt/format.h>
#include <sys/ptrace.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <bit>
#include <utility>

#include "core/base/check.h"
#include "sim/kernel/core/debug_hooks.h"
#include "sim/kernel/core/injection.h"
#include "sim/kernel/core/kernel.h"
#include "sim/kernel/core/thread.h"
#include "sim/kernel/tracing/memory.h"

namespace keelson::packaged {

namespace {

int lowest_signal(std::uint64_t mask) {
  return mask == 0 ? 0 : std::countr_zero(mask) + 1;
}

}  // namespace

std::uint64_t Thread::pending_signals() const {
  return signals.mask() | process.signals.mask();
}

std::optional<siginfo_t> Thread::take_one_of(std::uint64_t mask) {
  for (PendingSignals* const pending : {&signals, &process.signals}) {
    if (const int signal = lowest_signal(pending->mask() & mask)) return pending->take(signal);
  }
  return std::nullopt;
}

int Thread::next_signal() {
  if (pending_signals() == 0) return 0;
  const std::uint64_t blocked = mask_address_ != 0 ? mask_ : tracee_->blocked_signals();
  for (PendingSignals* const pending : {&signals, &process.signals}) {
    while (const int signal = lowest_signal(pending->mask() & ~blocked)) {
      if (!process.ignores(signal)) return signal;
      pending->discard(signal_bit(signal));
    }
  }
  return 0;
}

bool Thread::has_signal() {
  return repeats_call_ || next_signal() != 0;
}

void Thread::raise(int signal) {
  siginfo_t about = {};
  about.si_signo = signal;
  about.si_pid = process.id;
  about.si_uid = process.credentials.user.real;
  process.signal(about, this);
}

bool Thread::wait_with_mask(std::uint64_t address) {
  if (address == 0) return true;
  const auto mask = read_value<std::uint64_t>(*tracee_, address);
  if (!mask) return false;
  mask_ = *mask & ~kUnblockableSignals;
  mask_address_ = address;
  return true;
}

siginfo_t Thread::take(int signal) {
  const std::optional<siginfo_t> about = take_one_of(signal_bit(signal));
  CHECK(about.has_value());
  if (process.disposition(signal).handler != Disposition::kDefault) return *about;
  const std::string why = "ended by " + name_of_signal(signal);
  if (!means_crash(signal) || about->si_pid != process.id) process.end_here(signal, why);
  process.crash_here(signal, why, *this, "");
}

void Thread::send(int signal) {
  tracee_->stop_for_ptrace();
  CHECK(syscall(SYS_tgkill, process.real_id, tracee_->id(), signal) == 0);
}

void Thread::take_signal() {
  const int signal = next_signal();
  if (signal == 0) return;
  const siginfo_t about = take(signal);
  // A signal can be handed to a traced thread only when the real kernel is about to deliver it.
  send(signal);
  while (true) {
    const Tracee::Stop stop = tracee_->run();
    if (stop == Tracee::Stop::signal && tracee_->stop_signal() == signal) break;
    CHECK(stop != Tracee::Stop::ended && stop != Tracee::Stop::call);
  }
  deliver(about);
}

// The real kernel does the last moment of the wait: it knows how to bring back the thread's own
// mask after the handler.
void Thread::end_wait_with_mask() {
  const int signal = next_signal();
  CHECK(signal != 0);
  const siginfo_t about = take(signal);
  send(signal);
  user_regs_struct registers = tracee_->registers();
  const user_regs_struct before = registers;
  registers.orig_rax = SYS_rt_sigsuspend;
  registers.rdi = mask_address_;
  registers.rsi = sizeof mask_;
  tracee_->set_registers(registers);
  tracee_->execute();
  // A system call keeps the registers of its arguments.
  registers = tracee_->registers();
  registers.rdi = before.rdi;
  registers.rsi = before.rsi;
  tracee_->set_registers(registers);
  while (tracee_->run() != Tracee::Stop::signal) CHECK(!tracee_->has_ended());
  CHECK(tracee_->stop_signal() == signal);
  deliver(about);
}

// Only the thread's own instructions can have caused it: all other signals are simulated.
void Thread::on_real_signal() {
  if (DebugHooks* const debugger = DebugHooks::present(); debugger && debugger->on_trap(*this))
    return;
  if (emulate_instruction(*this)) return;
  siginfo_t about = {};
  CHECK(ptrace(PTRACE_GETSIGINFO, tracee_->id(), nullptr, &about) == 0);
  const int signal = about.si_signo;
  // Somebody outside the simulation has sent it.
  if (!means_crash(signal)) return;
  if (process.disposition(signal).handler > Disposition::kIgnore) return deliver(about);
  if (DebugHooks* const debugger = DebugHooks::present()) debugger->on_crash(*this, signal);
  const std::uint64_t address = tracee_->registers().rip;
  const std::string place = place_of(*this, address);
  const std::string function = kernel.upper.function_of(*this);
  const std::string how = fmt::format("ended by {} at {}{}{}", name_of_signal(signal), place,
                                      function.empty() ? "" : " in ", function);
  const bool is_in_file = kernel.upper.mapped_at(process, address).has_value();
  process.crash_here(signal, how, *this, function.empty() && is_in_file ? place : function);
}

void Thread::deliver(const siginfo_t& about) {
  Disposition& how = process.disposition(about.si_signo);
  CHECK(how.handler > Disposition::kIgnore);
  if ((how.flags & SA_RESETHAND) != 0) how.handler = Disposition::kDefault;
  siginfo_t told = about;
  CHECK(ptrace(PTRACE_SETSIGINFO, tracee_->id(), nullptr, &told) == 0);
  tracee_->give_signal(about.si_signo);
}

}  // namespace keelson::packaged
