// Tested by tests/sim/kernel/program_test.cc and tests/scenarios/programs/test_hosts.py.
#include "sim/kernel/tracing/tracee.h"

#include <fcntl.h>
#include <linux/audit.h>
#include <sys/ptrace.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <cstddef>
#include <cstring>
#include <utility>

#include "core/base/check.h"
#include "sim/kernel/tracing/call_listener.h"
#include "sim/kernel/tracing/stops.h"
#include "sim/kernel/tracing/time_instructions.h"
#include "sim/kernel/tracing/watch.h"
#include "sim/tripwire/tripwire.h"

namespace keelson::packaged {

using namespace stops;

namespace {

void set_register(pid_t thread, std::size_t offset, std::uint64_t value) {
  CHECK(ptrace(PTRACE_POKEUSER, thread, offset, value) == 0 || errno == ESRCH);
}

bool makes_32_bit_call(pid_t thread) {
  __ptrace_syscall_info about = {};
  return ptrace(PTRACE_GET_SYSCALL_INFO, thread, sizeof about, &about) > 0 &&
         about.arch != AUDIT_ARCH_X86_64;
}

}  // namespace

Tracee::Tracee(pid_t id, const Tracee& parent)
    : id_(id), listener_(parent.listener_), stops_early_(parent.stops_early_) {
  load_registers();
}

Tracee::~Tracee() {
  if (listened_call_) listener_->waiting.erase(*listened_call_);
}

// A switch between two threads is slow if they differ in the instructions that trap.
void Tracee::trap_like_thread() const {
  sim::forbid_rdtsc_while_armed();
  set_own_cpuid_trap(registers_.fs_base != 0);  // A thread's own trap comes with its FS register.
}

void Tracee::resume(int request) {
  CHECK(!has_ended_ && !listened_call_);
  trap_like_thread();
  if (!std::exchange(is_at_early_stop_, false)) blocked_signals_.reset();
  const int signal = std::exchange(given_signal_, 0);
  const long done = ptrace(static_cast<__ptrace_request>(request), id_, nullptr, signal);
  // A process that is being killed by the real kernel cannot be resumed, and its end comes next.
  CHECK(done == 0 || errno == ESRCH);
}

// The end of a watch can leave an interruption behind, which then comes at the next resumption.
int Tracee::resume_and_wait(int request) {
  int status = 0;
  do {
    resume(request);
    status = wait_for_stop();
  } while (!has_ended_ && event_of(status) == PTRACE_EVENT_STOP);
  return status;
}

int Tracee::wait_for_stop() {
  return take_status(0);
}

int Tracee::take_status(int flags) {
  int status = 0;
  pid_t found = 0;
  do {
    found = waitpid(id_, &status, __WALL | flags);
  } while (found < 0 && errno == EINTR);
  if (found == 0) return 0;
  CallListener::forget_wake();
  has_ended_ = found < 0 || WIFEXITED(status) || WIFSIGNALED(status);
  if (found > 0 && WIFSIGNALED(status)) end_signal_ = WTERMSIG(status);
  return status;
}

void Tracee::wait_for_end() {
  while (!has_ended_) {
    // One that is being killed is no longer stopped.
    ptrace(PTRACE_CONT, id_, nullptr, 0);
    wait_for_stop();
  }
}

void Tracee::load_registers() {
  CHECK(ptrace(PTRACE_GETREGS, id_, nullptr, &registers_) == 0);
}

const user_regs_struct& Tracee::registers() const {
  stop_for_ptrace();
  return registers_;
}

void Tracee::set_registers(const user_regs_struct& registers) {
  CHECK(!listened_call_);  // They come from registers().
  registers_ = registers;
  CHECK(ptrace(PTRACE_SETREGS, id_, nullptr, &registers_) == 0 || errno == ESRCH);
}

void Tracee::wait_for_begin() {
  kept_status_ = wait_for_stop();
}

Tracee::Stop Tracee::run(int looks) {
  if (has_ended_) return Stop::ended;
  while (true) {
    const int status = kept_status_ != 0 ? std::exchange(kept_status_, 0) : run_under_watch(looks);
    if (has_ended_) return Stop::ended;
    is_at_call_ = status == 0 || event_of(status) == PTRACE_EVENT_SECCOMP;
    if (is_at_call_) {
      if (status != 0) load_registers();
      return Stop::call;
    }
    if (event_of(status) == PTRACE_EVENT_STOP) {
      load_registers();
      // The watch has met the thread on its way to the listener. It makes the call again.
      if (registers_.orig_rax != kNoCall && static_cast<long>(registers_.rax) == kRestart) continue;
      return Stop::silent;
    }
    if (event_of(status) != 0 || WSTOPSIG(status) == kSystemCallStop) continue;
    load_registers();
    stop_signal_ = WSTOPSIG(status);
    if (stop_signal_ == SIGTRAP && is_at_breakpoint()) return Stop::breakpoint;
    if (stop_signal_ == SIGTRAP && clear_leaked_trap_flag()) continue;
    return Stop::signal;
  }
}

int Tracee::run_under_watch(int looks) {
  if (is_at_early_stop_ && registers_.orig_rax != kNoCall) stop_for_ptrace();
  const bool is_running = leave_listener();
  if (!is_running && listener_ != nullptr && has_listened_call_to_execute()) finish_call();
  if (has_ended_) return 0;
  is_at_call_ = false;
  Watch watch(id_, looks);
  const int status = is_running ? wait_for_call_or_stop() : run_program(false);
  // An interruption that is under way could swallow the answer.
  if (watch.end()) stop_for_ptrace();
  if (is_at_early_stop_ && is_always_traced(registers_.orig_rax)) stop_for_ptrace();
  return status;
}

// A single step sets the processor's trap flag. If the step is a pushf, the program keeps the flag
// and sets it again with its popf. That trap is the simulator's, not the program's.
bool Tracee::clear_leaked_trap_flag() {
  constexpr std::uint64_t kTrapFlag = 0x100;
  siginfo_t about = {};
  if ((registers_.eflags & kTrapFlag) == 0 ||
      ptrace(PTRACE_GETSIGINFO, id_, nullptr, &about) != 0 || about.si_code == SI_KERNEL) {
    return false;
  }
  user_regs_struct registers = registers_;
  registers.eflags &= ~kTrapFlag;
  set_registers(registers);
  return true;
}

bool Tracee::is_at_breakpoint() const {
  siginfo_t about = {};
  return !breakpoints_.empty() && ptrace(PTRACE_GETSIGINFO, id_, nullptr, &about) == 0 &&
         about.si_code == TRAP_HWBKPT;
}

bool Tracee::set_breakpoints(const std::vector<std::uint64_t>& addresses) {
  CHECK(addresses.size() <= kMaxBreakpoints);
  if (addresses == breakpoints_) return true;
  stop_for_ptrace();
  const auto set = [this](std::size_t number, std::uint64_t value) {
    const std::size_t offset = offsetof(user, u_debugreg) + number * sizeof(std::uint64_t);
    return ptrace(PTRACE_POKEUSER, id_, offset, value) == 0;
  };
  constexpr std::size_t kControl = 7;  // Its bit 2n enables register n, for execution.
  breakpoints_.clear();
  std::uint64_t enabled = 0;
  if (!set(kControl, 0)) return false;
  for (std::size_t number = 0; number < addresses.size(); ++number) {
    if (!set(number, addresses[number])) return false;
    enabled |= std::uint64_t{1} << 2 * number;
  }
  if (!set(kControl, enabled)) return false;
  breakpoints_ = addresses;
  return true;
}

std::uint64_t Tracee::blocked_signals() const {
  if (blocked_signals_) return *blocked_signals_;
  stop_for_ptrace();
  std::uint64_t mask = 0;
  // The first thread of a process may have ended before the others.
  if (ptrace(PTRACE_GETSIGMASK, id_, sizeof mask, &mask) != 0) CHECK(errno == ESRCH);
  blocked_signals_ = mask;
  return mask;
}

void Tracee::block_signals(std::uint64_t mask) const {
  stop_for_ptrace();
  blocked_signals_.reset();
  CHECK(ptrace(PTRACE_SETSIGMASK, id_, sizeof mask, &mask) == 0);
}

bool Tracee::read(std::uint64_t address, std::span<char> into) const {
  if (into.empty()) return true;
  const iovec here = {.iov_base = into.data(), .iov_len = into.size()};
  const iovec there = {.iov_base = reinterpret_cast<void*>(address), .iov_len = into.size()};
  return process_vm_readv(id_, &here, 1, &there, 1, 0) == static_cast<ssize_t>(into.size());
}

bool Tracee::write(std::uint64_t address, BytesView octets) const {
  if (octets.empty()) return true;
  const iovec here = {.iov_base = const_cast<char*>(octets.data()), .iov_len = octets.size()};
  const iovec there = {.iov_base = reinterpret_cast<void*>(address), .iov_len = octets.size()};
  return process_vm_writev(id_, &here, 1, &there, 1, 0) == static_cast<ssize_t>(octets.size());
}

namespace {

// A hardened kernel refuses this for pages that the program itself may not write.
bool write_through_proc(pid_t id, std::uint64_t address, BytesView bytes) {
  const sim::TripwireLifted lifted;
  const int memory = open(("/proc/" + std::to_string(id) + "/mem").c_str(), O_WRONLY | O_CLOEXEC);
  if (memory < 0) return false;
  const ssize_t written = pwrite(memory, bytes.data(), bytes.size(), static_cast<off_t>(address));
  close(memory);
  return written == std::ssize(bytes);
}

}  // namespace

void Tracee::change_code(std::uint64_t address, BytesView octets) const {
  constexpr std::uint64_t kWord = sizeof(long);  // Whole aligned words never reach another page.
  stop_for_ptrace();
  if (octets.size() > 4 * kWord && write_through_proc(id_, address, octets)) return;
  for (std::size_t done = 0; done < octets.size();) {
    const std::uint64_t begin = (address + done) / kWord * kWord;
    const std::uint64_t offset = address + done - begin;
    const std::size_t size = std::min<std::size_t>(kWord - offset, octets.size() - done);
    errno = 0;
    long word = ptrace(PTRACE_PEEKTEXT, id_, begin, nullptr);
    CHECK(errno == 0);
    const long before = word;
    std::memcpy(reinterpret_cast<char*>(&word) + offset, octets.data() + done, size);
    CHECK(word == before || ptrace(PTRACE_POKETEXT, id_, begin, word) == 0);
    done += size;
  }
}

bool Tracee::step() {
  return step(1) == 1;
}

std::uint64_t Tracee::step(std::uint64_t instructions) {
  stop_for_ptrace();
  std::uint64_t done = 0;
  while (done < instructions && !has_ended_ && step_once()) ++done;
  if (!has_ended_) load_registers();
  return done;
}

bool Tracee::step_once() {
  // The end of a call counts as a step.
  if (has_listened_call_to_execute()) {
    finish_call();
    return !has_ended_;
  }
  int status = 0;
  do {
    status = run_program(true);
  } while (!has_ended_ && event_of(status) == PTRACE_EVENT_STOP);
  is_at_call_ = false;
  if (listened_call_ || is_at_early_stop_) {
    stop_for_ptrace();
    status = kSeccompStop;
  }
  if (has_ended_) return false;
  siginfo_t about = {};
  const bool is_trap =
      is_stopped_by(status, SIGTRAP) && ptrace(PTRACE_GETSIGINFO, id_, nullptr, &about) == 0;
  // The kernel itself sends it for int3, which debuggers write over a program's instructions.
  if (is_trap && about.si_code != SI_KERNEL && about.si_code != TRAP_HWBKPT) return true;
  kept_status_ = status;
  return false;
}

bool Tracee::has_trapped() const {
  return is_stopped_by(kept_status_, SIGTRAP) && !is_at_breakpoint();
}

// A Tracee's call ends here: by an answer, by the real kernel, or by a signal.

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

// A Tracee waits at its listener or at an early stop here, and moves from there into a ptrace stop.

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
