// Tested by tests/sim/kernel/program_test.cc.
#include "sim/kernel/tracing/tracee.h"

#include <fcntl.h>
#include <sys/ptrace.h>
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
#include "sim/kernel/tracing/cpuid.h"
#include "sim/kernel/tracing/stops.h"
#include "sim/kernel/tracing/watch.h"
#include "sim/tripwire/tripwire.h"

namespace keelson::packaged {

using namespace stops;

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

std::uint64_t Tracee::fault_address() const {
  siginfo_t about = {};
  if (ptrace(PTRACE_GETSIGINFO, id_, nullptr, &about) != 0) return 0;
  return reinterpret_cast<std::uint64_t>(about.si_addr);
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

}  // namespace keelson::packaged
