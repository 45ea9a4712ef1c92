// A Tracee's call ends here: by an answer, by the real kernel, or by a signal.
// Tested by tests/sim/kernel/program_test.cc.
#include <sys/syscall.h>

#include <cerrno>
#include <cstddef>
#include <utility>

#include "core/base/check.h"
#include "sim/kernel/tracing/call_listener.h"
#include "sim/kernel/tracing/stops.h"
#include "sim/kernel/tracing/tracee.h"

namespace keelson::packaged {

using namespace stops;

namespace {

void set_register(pid_t thread, std::size_t offset, std::uint64_t value) {
  CHECK(ptrace(PTRACE_POKEUSER, thread, offset, value) == 0 || errno == ESRCH);
}

}  // namespace

std::array<std::uint64_t, 6> Tracee::call_arguments() const {
  const user_regs_struct& all = registers_;
  return {all.rdi, all.rsi, all.rdx, all.r10, all.r8, all.r9};
}

void Tracee::answer(long result) {
  registers_.rax = static_cast<std::uint64_t>(result);
  registers_.orig_rax = kNoCall;
  if (listened_call_ || has_ended_) return;
  // Setting two registers is faster than setting all.
  set_register(id_, offsetof(user_regs_struct, rax), registers_.rax);
  set_register(id_, offsetof(user_regs_struct, orig_rax), kNoCall);
}

// The real kernel makes some calls again when somebody interrupts them, as a watch does.
int Tracee::execute_to_stop() {
  CHECK(is_at_call_);
  while (true) {
    const int status = resume_and_wait(PTRACE_SYSCALL);
    if (has_ended_ || !is_stopped_by(status, kSystemCallStop)) return status;
    load_registers();
    const auto result = static_cast<long>(registers_.rax);
    if (result != kRestart && result != kRestartAlways) return status;
    const int again = resume_and_wait(PTRACE_CONT);
    if (has_ended_) return again;
    CHECK(event_of(again) == PTRACE_EVENT_SECCOMP);
  }
}

void Tracee::finish_call() {
  CHECK(is_at_call_);
  const std::uint64_t next = registers().rip;
  if (has_ended_) return;
  // The real kernel asks the filter again, and passes the call only at the traced instruction.
  const std::uint64_t traced = traced_instruction() + kCallInstructionBytes;
  const bool is_moved = listener_ != nullptr && has_listened_call_to_execute() && next != traced;
  if (is_moved) set_register(id_, offsetof(user_regs_struct, rip), traced);
  const int status = execute_to_stop();
  is_at_call_ = false;
  CHECK(has_ended_ || is_stopped_by(status, kSystemCallStop));
  if (!is_moved) return;
  registers_.rip = next;
  set_register(id_, offsetof(user_regs_struct, rip), next);
}

long Tracee::execute() {
  finish_call();
  return has_ended_ ? -ESRCH : static_cast<long>(registers_.rax);
}

long Tracee::execute_clone(long number, const std::array<std::uint64_t, 6>& arguments,
                           pid_t& created) {
  CHECK(is_at_call_);
  const std::array<std::uint64_t, 6> kept = call_arguments();
  user_regs_struct changed = with_arguments(registers_, arguments);
  changed.orig_rax = static_cast<std::uint64_t>(number);
  set_registers(changed);
  const int status = execute_to_stop();
  created = 0;
  if (has_ended_) return -ESRCH;
  if (event_of(status) != 0) {
    unsigned long id = 0;
    CHECK(ptrace(PTRACE_GETEVENTMSG, id_, nullptr, &id) == 0);
    created = static_cast<pid_t>(id);
    // The new thread has been stopped by the kernel before its first instruction.
    int first = 0;
    while (waitpid(created, &first, __WALL) < 0) CHECK(errno == EINTR);
    finish_call();
    if (has_ended_) return -ESRCH;
  }
  is_at_call_ = false;
  load_registers();
  const long result = static_cast<long>(registers_.rax);
  // Programs may keep something in the registers of arguments: vfork() its way back.
  set_registers(with_arguments(registers_, kept));
  if (created == 0) return result;
  user_regs_struct its = {};
  CHECK(ptrace(PTRACE_GETREGS, created, nullptr, &its) == 0);
  its = with_arguments(its, kept);
  CHECK(ptrace(PTRACE_SETREGS, created, nullptr, &its) == 0);
  return 0;
}

long Tracee::execute_exec() {
  CHECK(is_at_call_);
  const int status = execute_to_stop();
  if (has_ended_) return -ESRCH;
  if (event_of(status) == PTRACE_EVENT_EXEC) finish_call();
  is_at_call_ = false;
  load_registers();
  return static_cast<long>(registers_.rax);
}

void Tracee::interrupt(bool may_restart) {
  CHECK(is_at_call_);
  user_regs_struct registers = this->registers();
  const std::uint64_t number = registers.orig_rax;
  registers.orig_rax = kNoCall;
  set_registers(registers);
  finish_call();
  if (has_ended_) return;
  registers.orig_rax = number;
  registers.rax = static_cast<std::uint64_t>(may_restart ? kRestart : -EINTR);
  set_registers(registers);
}

long Tracee::call(std::uint64_t instruction, long number,
                  const std::array<std::uint64_t, 6>& arguments) {
  const user_regs_struct before = registers();
  if (!std::exchange(is_at_call_, true)) enter_call(instruction);
  if (has_ended_) return -ESRCH;
  user_regs_struct changed = with_arguments(before, arguments);
  changed.orig_rax = static_cast<std::uint64_t>(number);
  changed.rip = traced_instruction() + kCallInstructionBytes;
  set_registers(changed);
  const long result = execute();
  if (!has_ended_) set_registers(before);
  return result;
}

void Tracee::enter_call(std::uint64_t instruction) {
  user_regs_struct registers = registers_;
  registers.rip = instruction;
  registers.rax = SYS_arch_prctl;  // Any call that is always traced would do.
  registers.orig_rax = kNoCall;
  set_registers(registers);
  // The trap of a single step may come first.
  for (int status = 0; !has_ended_ && event_of(status) != PTRACE_EVENT_SECCOMP;) {
    status = resume_and_wait(PTRACE_CONT);
    CHECK(!is_stopped_by(status, SIGSEGV));
  }
}

}  // namespace keelson::packaged
