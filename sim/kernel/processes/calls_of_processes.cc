// Tested by tests/sim/kernel/program_test.cc.
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <sys/wait.h>

#include <csignal>
#include <cstring>

#include "core/base/check.h"
#include "sim/kernel/calls/calls.h"
#include "sim/kernel/kernel.h"
#include "sim/kernel/processes/loader.h"
#include "sim/kernel/calls/memory.h"

namespace keelson::packaged {

namespace {

// --- who it is ---

Outcome call_getpid(Thread& thread, const Arguments&) {
  return thread.process.id;
}

Outcome call_getppid(Thread& thread, const Arguments&) {
  return thread.process.parent;
}

Outcome call_getuid(Thread& thread, const Arguments&) {
  return thread.process.user;
}

Outcome call_getgid(Thread& thread, const Arguments&) {
  return thread.process.group_of_user;
}

// -1 in a call with several ids leaves that one as it is.
void change(unsigned& id, std::uint64_t wanted) {
  const auto number = static_cast<unsigned>(wanted);
  if (number != ~0U) id = number;
}

// Of the real, effective and saved id only one is kept.
Outcome call_setuid(Thread& thread, const Arguments& call) {
  change(thread.process.user, call.number == SYS_setuid ? call[0] : call[1]);
  return 0;
}

Outcome call_setgid(Thread& thread, const Arguments& call) {
  change(thread.process.group_of_user, call.number == SYS_setgid ? call[0] : call[1]);
  return 0;
}

Outcome write_three(const Thread& thread, const Arguments& call, unsigned id) {
  for (const std::size_t index : {0, 1, 2}) {
    if (write_value(thread.tracee(), call[index], id) < 0) return -EFAULT;
  }
  return 0;
}

Outcome call_getresuid(Thread& thread, const Arguments& call) {
  return write_three(thread, call, thread.process.user);
}

Outcome call_getresgid(Thread& thread, const Arguments& call) {
  return write_three(thread, call, thread.process.group_of_user);
}

Outcome call_getgroups(Thread&, const Arguments&) {
  return 0;
}

Outcome call_getpgid(Thread& thread, const Arguments& call) {
  const bool is_own = call.number == SYS_getpgrp || call[0] == 0;
  const Process* const process =
      is_own ? &thread.process : thread.process.kernel.find_process(call.as_int(0));
  return process != nullptr ? process->group : -ESRCH;
}

Outcome call_setpgid(Thread& thread, const Arguments& call) {
  Process* const process =
      call[0] == 0 ? &thread.process : thread.process.kernel.find_process(call.as_int(0));
  if (process == nullptr) return -ESRCH;
  process->group = call[1] == 0 ? process->id : call.as_int(1);
  return 0;
}

Outcome call_getsid(Thread& thread, const Arguments&) {
  return thread.process.session;
}

Outcome call_setsid(Thread& thread, const Arguments&) {
  Process& process = thread.process;
  return process.group = process.session = process.id;
}

// --- how it begins and ends ---

// The real kernel is given the path on this computer, or that of the folder's own loader with the
// program as its first argument.
Outcome prepare_exec(Thread& thread, const std::string& path, user_regs_struct& registers) {
  constexpr std::size_t kArguments = 1024;  // Where they begin in the scratch memory.
  ClockPage& page = thread.process.kernel.clocks.page();
  const Folder& folder = thread.process.kernel.files.folder();
  const std::string loader = folder.loader_for(path);
  const std::string real = loader.empty() ? folder.on_host(path) : loader;
  if (real.size() >= kArguments) return -ENAMETOOLONG;
  std::memcpy(page.scratch, real.c_str(), real.size() + 1);
  const std::uint64_t scratch = kClockPageAddress + offsetof(ClockPage, scratch);
  const std::uint64_t program = registers.rdi;
  registers.rdi = scratch;
  if (loader.empty()) return 0;
  std::vector<std::uint64_t> arguments = {scratch, program};
  for (std::uint64_t at = registers.rsi + sizeof at; arguments.back() != 0; at += sizeof at) {
    const auto next = read_value<std::uint64_t>(thread.tracee(), at);
    if (!next) return -EFAULT;
    arguments.push_back(*next);
  }
  const std::size_t size = arguments.size() * sizeof(std::uint64_t);
  if (size > sizeof page.scratch - kArguments) return -E2BIG;
  std::memcpy(page.scratch + kArguments, arguments.data(), size);
  registers.rsi = scratch + kArguments;
  return 0;
}

Outcome call_execve(Thread& thread, const Arguments& call) {
  Process& process = thread.process;
  const auto text = read_text(thread.tracee(), call[0]);
  if (!text) return -EFAULT;
  const std::string path = process.kernel.files.resolve(
      text->starts_with('/') ? *text : process.working_directory + "/" + *text);
  struct stat about = {};
  const Outcome found = process.kernel.files.stat(process, path, true, about);
  if (found < 0) return found;
  if (!S_ISREG(about.st_mode) || (about.st_mode & 0111) == 0) return -EACCES;
  CHECK(process.threads().size() == 1);
  const user_regs_struct before = thread.tracee().registers();
  user_regs_struct registers = before;
  const Outcome prepared = prepare_exec(thread, path, registers);
  if (prepared < 0) return prepared;
  thread.tracee().set_registers(registers);
  const long result = thread.tracee().execute_exec();
  ClockPage& page = process.kernel.clocks.page();
  std::memset(page.scratch, 0, sizeof page.scratch);
  if (result < 0) {
    thread.tracee().set_registers(before);
    return result;
  }
  thread.robust_list = thread.clear_at_end = 0;
  process.on_exec(path);
  prepare_program(thread);
  return kIsAnswered;
}

Outcome call_exit_group(Thread& thread, const Arguments& call) {
  thread.process.end_here((call.as_int(0) & 0xff) << 8);
}

// Finds a child of the process that has ended, as the first argument of wait4() says.
Process* find_ended(Process& process, int wanted, bool& has_any) {
  for (const auto& [id, child] : process.kernel.processes()) {
    if (child->parent != process.id) continue;
    const bool is_meant = wanted == -1 || wanted == id ||
                          (wanted == 0 && child->group == process.group) ||
                          (wanted < -1 && child->group == -wanted);
    if (!is_meant) continue;
    has_any = true;
    if (child->has_ended()) return child.get();
  }
  return nullptr;
}

Outcome call_wait4(Thread& thread, const Arguments& call) {
  Process& process = thread.process;
  Process* ended = nullptr;
  const auto attempt = [&]() -> Outcome {
    bool has_any = false;
    ended = find_ended(process, call.as_int(0), has_any);
    if (ended != nullptr) return ended->id;
    return has_any ? -EAGAIN : -ECHILD;
  };
  const Outcome id =
      (call[2] & WNOHANG) != 0 ? attempt() : thread.wait(attempt, Deadline::never(), -EAGAIN);
  if (id < 0) return id == -EAGAIN ? 0 : id;
  CHECK(ended != nullptr && ended->has_ended());
  const int status = ended->wait_status();
  process.kernel.forget(ended->id);
  if (call[1] != 0 && write_value(thread.tracee(), call[1], status) < 0) return -EFAULT;
  if (call[3] != 0 && write_value(thread.tracee(), call[3], rusage{}) < 0) return -EFAULT;
  return id;
}

// --- what it may do ---

Outcome call_prctl(Thread& thread, const Arguments& call) {
  switch (call.as_int(0)) {
    case PR_SET_NAME:
    case PR_SET_DUMPABLE:
    case PR_SET_KEEPCAPS:
    case PR_SET_PDEATHSIG:
    case PR_SET_TIMERSLACK:
    case PR_SET_NO_NEW_PRIVS:
    case PR_SET_THP_DISABLE:
    case PR_SET_VMA:
      return 0;
    case PR_GET_DUMPABLE:
      return 1;
    case PR_GET_NAME:
      return thread.tracee().write(call[1], BytesView("program\0", 8)) ? 0 : -EFAULT;
    default:
      return -EINVAL;
  }
}

Outcome call_arch_prctl(Thread& thread, const Arguments&) {
  const long result = thread.tracee().execute();
  return result == 0 ? kIsAnswered : result;
}

Outcome write_limit(const Thread& thread, int resource, std::uint64_t into) {
  constexpr rlim_t kFiles = 65536, kStack = 8 << 20;
  rlimit limit = {.rlim_cur = RLIM_INFINITY, .rlim_max = RLIM_INFINITY};
  if (resource == RLIMIT_NOFILE) limit = {.rlim_cur = kFiles, .rlim_max = kFiles};
  if (resource == RLIMIT_STACK) limit.rlim_cur = kStack;
  if (resource == RLIMIT_CORE) limit.rlim_cur = 0;
  return write_value(thread.tracee(), into, limit);
}

Outcome call_getrlimit(Thread& thread, const Arguments& call) {
  return write_limit(thread, call.as_int(0), call[1]);
}

Outcome call_prlimit(Thread& thread, const Arguments& call) {
  return call[3] == 0 ? 0 : write_limit(thread, call.as_int(1), call[3]);
}

Outcome call_capget(Thread& thread, const Arguments& call) {
  constexpr std::array<std::uint32_t, 6> kNone = {};
  return call[1] == 0 ? 0 : write_value(thread.tracee(), call[1], kNone);
}

}  // namespace

std::span<const NumberedCall> calls_of_processes() {
  static constexpr NumberedCall kCalls[] = {
      {SYS_getpid, call_getpid},
      {SYS_getppid, call_getppid},
      {SYS_getuid, call_getuid},
      {SYS_geteuid, call_getuid},
      {SYS_getgid, call_getgid},
      {SYS_getegid, call_getgid},
      {SYS_setuid, call_setuid},
      {SYS_setreuid, call_setuid},
      {SYS_setresuid, call_setuid},
      {SYS_setgid, call_setgid},
      {SYS_setregid, call_setgid},
      {SYS_setresgid, call_setgid},
      {SYS_getresuid, call_getresuid},
      {SYS_getresgid, call_getresgid},
      {SYS_getgroups, call_getgroups},
      {SYS_setgroups, succeed},
      {SYS_getpgid, call_getpgid},
      {SYS_getpgrp, call_getpgid},
      {SYS_setpgid, call_setpgid},
      {SYS_getsid, call_getsid},
      {SYS_setsid, call_setsid},
      {SYS_execve, call_execve},
      {SYS_exit_group, call_exit_group},
      {SYS_wait4, call_wait4},
      {SYS_prctl, call_prctl},
      {SYS_arch_prctl, call_arch_prctl},
      {SYS_getrlimit, call_getrlimit},
      {SYS_setrlimit, succeed},
      {SYS_prlimit64, call_prlimit},
      {SYS_getpriority, succeed},
      {SYS_setpriority, succeed},
      {SYS_capget, call_capget},
      {SYS_capset, succeed},
      {SYS_personality, succeed},
  };
  return kCalls;
}

}  // namespace keelson::packaged
