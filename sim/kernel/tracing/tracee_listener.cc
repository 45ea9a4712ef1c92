// A Tracee waits at its listener or at an early stop here, and moves from there into a ptrace stop.
// Tested by tests/scenarios/programs/test_hosts.py.
#include <linux/audit.h>

#include <cerrno>
#include <utility>

#include "core/base/check.h"
#include "sim/kernel/tracing/call_listener.h"
#include "sim/kernel/tracing/stops.h"
#include "sim/kernel/tracing/tracee.h"
#include "sim/kernel/tracing/watch.h"

namespace keelson::packaged {

using namespace stops;

namespace {

bool makes_32_bit_call(pid_t thread) {
  __ptrace_syscall_info about = {};
  return ptrace(PTRACE_GET_SYSCALL_INFO, thread, sizeof about, &about) > 0 &&
         about.arch != AUDIT_ARCH_X86_64;
}

}  // namespace

void Tracee::listen_with(std::shared_ptr<CallListener> listener) {
  listener_ = std::move(listener);
  stops_early_ = listener_ == nullptr;
}

int Tracee::run_program(bool is_step) {
  // A step from inside a call only ends the call, and PTRACE_SYSEMU would not stop there.
  if (stops_early_ && !(is_step && is_at_call_)) return run_to_early_stop(is_step);
  resume(is_step ? PTRACE_SINGLESTEP : PTRACE_CONT);
  return wait_for_call_or_stop();
}

int Tracee::run_to_early_stop(bool is_step) {
  resume(is_step ? PTRACE_SYSEMU_SINGLESTEP : PTRACE_SYSEMU);
  while (true) {
    const int status = wait_for_stop();
    if (has_ended_ || !is_stopped_by(status, kSystemCallStop)) return status;
    if (!makes_32_bit_call(id_)) break;
    resume(is_step ? PTRACE_SINGLESTEP : PTRACE_SYSEMU);  // It gets ENOSYS, as from our filter.
  }
  load_registers();
  is_at_early_stop_ = true;
  return 0;
}

int Tracee::wait_for_call_or_stop() {
  if (listener_ == nullptr) return wait_for_stop();
  while (true) {
    const std::optional<CallListener::Call> call = listener_->receive();
    if (!call) {
      if (const int status = take_status(WNOHANG); status != 0 || has_ended_) return status;
      continue;
    }
    // Each waiting thread repeats its call when the host thaws. It will be moved to a ptrace stop.
    if (call->thread != id_) continue;
    registers_ = with_arguments(registers_, call->arguments);
    registers_.orig_rax = call->number;
    registers_.rax = static_cast<std::uint64_t>(-ENOSYS);
    registers_.rip = call->next_instruction;
    listened_call_ = call->id;
    listener_->waiting[call->id] = this;
    return 0;
  }
}

bool Tracee::leave_listener() {
  if (!listened_call_) return false;
  // The real kernel looks through all waiting calls for each call.
  constexpr std::size_t kMostWaiting = 48;
  auto& waiting = listener_->waiting;
  if (waiting.size() > kMostWaiting) waiting.begin()->second->stop_for_ptrace();
  if (!listened_call_) return false;
  trap_like_thread();
  const bool is_answered = registers_.orig_rax == kNoCall;
  if (!is_answered) blocked_signals_.reset();
  if (is_answered ? listener_->answer(*listened_call_, static_cast<long>(registers_.rax))
                  : listener_->let_go(*listened_call_)) {
    waiting.erase(*std::exchange(listened_call_, std::nullopt));
    return true;
  }
  stop_for_ptrace();
  return false;
}

// Callers cannot tell the kinds of stop apart, so this changes nothing that they see.
void Tracee::stop_for_ptrace() const {
  if (has_ended_) return;
  if (listened_call_) const_cast<Tracee*>(this)->move_to_ptrace_stop();
  if (is_at_early_stop_) const_cast<Tracee*>(this)->enter_call_with(registers_);
}

// The interruption ends the call. The thread begins a traced one, and gets its registers back.
void Tracee::move_to_ptrace_stop() {
  CHECK(listened_call_.has_value());
  listener_->waiting.erase(*std::exchange(listened_call_, std::nullopt));
  const user_regs_struct known = registers_;
  CHECK(ptrace(PTRACE_INTERRUPT, id_, nullptr, nullptr) == 0 || errno == ESRCH);
  {
    const Watch watch(id_, 0);  // The process may have been killed meanwhile.
    wait_for_stop();
  }
  if (has_ended_) return;
  load_registers();
  user_regs_struct all = registers_;
  all.rip = known.rip;
  all.rax = known.rax;
  all.orig_rax = known.orig_rax;
  enter_call_with(all);
}

void Tracee::enter_call_with(user_regs_struct registers) {
  const std::optional<std::uint64_t> blocked = blocked_signals_;
  enter_call(traced_instruction());
  set_registers(registers);
  blocked_signals_ = blocked;
}

bool Tracee::has_listened_call_to_execute() const {
  return is_at_call_ && call_number() >= 0 && !is_always_traced(registers_.orig_rax);
}

}  // namespace keelson::packaged
