// Tested by tests/sim/kernel/program_test.cc.
#include <fcntl.h>
#include <fmt/format.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <sched.h>
#include <sys/personality.h>
#include <sys/prctl.h>
#include <sys/ptrace.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>
#include <csignal>
#include <cstring>

#include "core/base/check.h"
#include "sim/kernel/tracing/tracee.h"

namespace keelson::packaged {

namespace {

constexpr std::size_t kStackBytes = 64 << 10;

// What the new process is told while it still has the simulator's memory.
struct Orders {
  const char* path;
  char* const* arguments;
  char* const* environment;
  int clock_file;
  int may_go;  // The end of a pipe from which the process reads when it is traced.
  volatile int error = 0;
};

void take_on_fixed_state() {
  for (int signal = 1; signal < NSIG; ++signal) {
    struct sigaction action = {};
    action.sa_handler = SIG_DFL;
    syscall(SYS_rt_sigaction, signal, &action, nullptr, sizeof(std::uint64_t));
  }
  const std::uint64_t no_signals = 0;
  syscall(SYS_rt_sigprocmask, SIG_SETMASK, &no_signals, nullptr, sizeof no_signals);
  personality(ADDR_NO_RANDOMIZE);
  prctl(PR_SET_TSC, PR_TSC_SIGSEGV);
  constexpr rlim_t kProgramStack = 8 << 20;
  const rlimit stack = {.rlim_cur = kProgramStack, .rlim_max = RLIM_INFINITY};
  setrlimit(RLIMIT_STACK, &stack);
  const rlimit no_core = {.rlim_cur = 0, .rlim_max = 0};
  setrlimit(RLIMIT_CORE, &no_core);
  const rlimit files = {.rlim_cur = kClockFile + 24, .rlim_max = kClockFile + 24};
  setrlimit(RLIMIT_NOFILE, &files);
  umask(0);
}

// Runs in the new process, on memory that it shares with the simulator, which waits.
int begin(void* given) {
  Orders& orders = *static_cast<Orders*>(given);
  char nothing = 0;
  while (::read(orders.may_go, &nothing, 1) < 0 && errno == EINTR) continue;
  take_on_fixed_state();
  // Besides this file it has none: all that it opens is simulated.
  if (dup2(orders.clock_file, kClockFile) < 0) {
    orders.error = errno;
    _exit(1);
  }
  syscall(SYS_close_range, 0, kClockFile - 1, 0);
  syscall(SYS_close_range, kClockFile + 1, ~0U, 0);
  sock_filter each_call[] = {{BPF_RET | BPF_K, 0, 0, SECCOMP_RET_TRACE}};
  const sock_fprog filter = {.len = 1, .filter = each_call};
  prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0);
  if (syscall(SYS_seccomp, SECCOMP_SET_MODE_FILTER, 0, &filter) != 0) {
    orders.error = errno;
    _exit(1);
  }
  execve(orders.path, orders.arguments, orders.environment);
  orders.error = errno;
  _exit(1);
}

std::vector<char*> as_pointers(const std::vector<std::string>& texts) {
  std::vector<char*> pointers;
  for (const std::string& text : texts) pointers.push_back(const_cast<char*>(text.c_str()));
  pointers.push_back(nullptr);
  return pointers;
}

Error refused(const Launch& launch, int error) {
  const ErrorCode code = error == ENOENT                       ? ErrorCode::not_found
                         : error == EACCES || error == ENOEXEC ? ErrorCode::invalid_argument
                                                               : ErrorCode::unavailable;
  return {code, fmt::format("{} cannot be started: {}", launch.path, std::strerror(error))};
}

}  // namespace

Result<std::unique_ptr<Tracee>> launch(const Launch& launch) {
  std::vector<char*> arguments = as_pointers(launch.arguments);
  std::vector<char*> environment = as_pointers(launch.environment);
  int may_go[2];
  if (pipe2(may_go, O_CLOEXEC) != 0) return refused(launch, errno);
  Orders orders = {.path = launch.path.c_str(),
                   .arguments = arguments.data(),
                   .environment = environment.data(),
                   .clock_file = launch.clock_file,
                   .may_go = may_go[0]};
  // With the simulator's memory instead of a copy: that would cost more the larger it is.
  const auto stack = std::make_unique<char[]>(kStackBytes);
  const pid_t id = clone(begin, stack.get() + kStackBytes, CLONE_VM | SIGCHLD, &orders);
  constexpr long kOptions = PTRACE_O_EXITKILL | PTRACE_O_TRACECLONE | PTRACE_O_TRACEFORK |
                            PTRACE_O_TRACEVFORK | PTRACE_O_TRACEEXEC | PTRACE_O_TRACESECCOMP |
                            PTRACE_O_TRACESYSGOOD;
  const bool is_traced = id > 0 && ptrace(PTRACE_SEIZE, id, nullptr, kOptions) == 0;
  const int error = errno;
  if (!is_traced && id > 0) kill(id, SIGKILL);
  if (is_traced) CHECK(write(may_go[1], "", 1) == 1);
  close(may_go[0]);
  close(may_go[1]);
  if (id <= 0) return refused(launch, error);
  auto tracee = std::make_unique<Tracee>(id);
  if (!is_traced) {
    tracee->wait_for_end();
    return refused(launch, error);
  }
  tracee->wait_for_begin();
  while (!tracee->has_ended()) {
    if (tracee->run() != Tracee::Stop::call) continue;
    const std::uint64_t number = tracee->registers().orig_rax;
    // Nothing else may be made for real: it could be the program's.
    CHECK(number == SYS_execve || number == SYS_exit_group);
    if (number == SYS_exit_group) {
      tracee->execute();
    } else if (tracee->execute_exec() == 0) {
      return tracee;
    }
  }
  tracee->wait_for_end();
  CHECK(orders.error != 0);
  return refused(launch, orders.error);
}

}  // namespace keelson::packaged
