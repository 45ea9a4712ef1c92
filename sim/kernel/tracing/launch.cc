// Tested by tests/sim/kernel/program_test.cc.
#include <elf.h>
#include <fcntl.h>
#include <fmt/format.h>
#include <sched.h>
#include <sys/mman.h>
#include <sys/personality.h>
#include <sys/prctl.h>
#include <sys/ptrace.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <cstddef>
#include <cstring>

#include "core/base/check.h"
#include "sim/kernel/tracing/call_listener.h"
#include "sim/kernel/tracing/memory.h"
#include "sim/kernel/tracing/tracee.h"
#include "sim/kernel/tracing/watch.h"

namespace keelson::packaged {

namespace {

constexpr std::size_t kStackBytes = 64 << 10;
// With the most random bits that Linux allows, one new process in 16 can be laid out.
constexpr int kMaxLaunches = 400;

// A program that consists of one syscall instruction. The simulator loads the true one beside it.
struct EmptyProgram {
  Elf64_Ehdr head = {.e_ident = {ELFMAG0, ELFMAG1, ELFMAG2, ELFMAG3, ELFCLASS64, ELFDATA2LSB, 1},
                     .e_type = ET_EXEC,
                     .e_machine = EM_X86_64,
                     .e_version = EV_CURRENT,
                     .e_entry = kEmptyProgramAddress + sizeof head + sizeof parts,
                     .e_phoff = sizeof head,
                     .e_shoff = 0,
                     .e_flags = 0,
                     .e_ehsize = sizeof head,
                     .e_phentsize = sizeof(Elf64_Phdr),
                     .e_phnum = 2,
                     .e_shentsize = 0,
                     .e_shnum = 0,
                     .e_shstrndx = 0};
  Elf64_Phdr parts[2] = {{PT_LOAD, PF_R | PF_X, 0, kEmptyProgramAddress, kEmptyProgramAddress,
                          sizeof(EmptyProgram), sizeof(EmptyProgram), kPageBytes},
                         {PT_GNU_STACK, PF_R | PF_W, 0, 0, 0, 0, 0, 0}};
  unsigned char code[8] = {0x0f, 0x05, 0x0f, 0x0b};  // syscall; ud2
};

// The new process reads these while it still has the simulator's memory.
struct Orders {
  int program_file;
  int clock_file;
  int socket;  // The process can read from it when it is traced, and sends its listener back.
  bool listens;
  pid_t parent = getpid();
  volatile int error = 0;
  volatile bool is_randomised = false;
};

void take_on_fixed_state() {
  for (int signal = 1; signal < NSIG; ++signal) {
    struct sigaction action = {};
    action.sa_handler = SIG_DFL;
    syscall(SYS_rt_sigaction, signal, &action, nullptr, sizeof(std::uint64_t));
  }
  const std::uint64_t no_signals = 0;
  syscall(SYS_rt_sigprocmask, SIG_SETMASK, &no_signals, nullptr, sizeof no_signals);
  prctl(PR_SET_TSC, PR_TSC_SIGSEGV);
  constexpr rlim_t kProgramStack = 8 << 20;
  rlimit stack = {};
  getrlimit(RLIMIT_STACK, &stack);
  stack.rlim_cur = std::min(kProgramStack, stack.rlim_max);
  setrlimit(RLIMIT_STACK, &stack);
  for (const auto resource : {RLIMIT_AS, RLIMIT_DATA, RLIMIT_CPU, RLIMIT_NPROC}) {
    rlimit limit = {};
    getrlimit(resource, &limit);
    limit.rlim_cur = limit.rlim_max;
    setrlimit(resource, &limit);
  }
  const rlimit no_core = {.rlim_cur = 0, .rlim_max = 0};
  setrlimit(RLIMIT_CORE, &no_core);
  const rlimit files = {.rlim_cur = kClockFile + 24, .rlim_max = kClockFile + 24};
  setrlimit(RLIMIT_NOFILE, &files);
  umask(0);
  setpgid(0, 0);  // The terminal's signals would interrupt its calls.
}

// Runs in the new process, on memory that it shares with the simulator, which waits.
int begin(void* given) {
  Orders& orders = *static_cast<Orders*>(given);
  prctl(PR_SET_PDEATHSIG, SIGKILL);  // It is not traced yet.
  if (getppid() != orders.parent) _exit(1);
  char nothing = 0;
  while (::read(orders.socket, &nothing, 1) < 0 && errno == EINTR) continue;
  // Besides the clock file it keeps none: all that it opens is simulated.
  constexpr int kProgramFile = kClockFile + 1, kSocket = kClockFile + 2;
  const int program = fcntl(orders.program_file, F_DUPFD, kSocket + 1);
  const int socket = fcntl(orders.socket, F_DUPFD, kSocket + 1);
  if (dup2(orders.clock_file, kClockFile) < 0 || fcntl(kClockFile, F_SETFD, 0) < 0 ||
      dup3(program, kProgramFile, O_CLOEXEC) < 0 || dup3(socket, kSocket, O_CLOEXEC) < 0) {
    orders.error = errno;
    _exit(1);
  }
  syscall(SYS_close_range, 0, kClockFile - 1, 0);
  syscall(SYS_close_range, kSocket + 1, ~0U, 0);
  take_on_fixed_state();
  orders.is_randomised = personality(ADDR_NO_RANDOMIZE) < 0;
  if (!filter_calls(orders.listens, kSocket)) {
    orders.error = errno;
    _exit(1);
  }
  const char* const arguments[] = {"simulated", nullptr};
  syscall(SYS_execveat, kProgramFile, "", arguments, &arguments[1], AT_EMPTY_PATH);
  orders.error = errno;
  _exit(1);
}

Error refused(int error) {
  return {ErrorCode::unavailable,
          fmt::format("the simulator cannot start a real process: {}", std::strerror(error))};
}

struct Started {
  std::unique_ptr<Tracee> tracee;
  bool has_fixed_addresses = false;
};

void discard(Tracee& tracee) {
  kill(tracee.id(), SIGKILL);
  tracee.wait_for_end();
}

// Lets a new process run until it is the empty program.
Result<void> run_to_empty_program(Tracee& tracee, const Orders& orders, int socket) {
  std::shared_ptr<CallListener> listener;
  tracee.wait_for_begin();
  while (!tracee.has_ended()) {
    if (tracee.run() != Tracee::Stop::call) continue;
    const long number = tracee.call_number();
    // Any other call could be the program's, and must not reach the real kernel.
    CHECK(number == SYS_sendmmsg || number == SYS_execveat || number == SYS_exit_group);
    if (number == SYS_execveat) {
      if (tracee.execute_exec() != 0) continue;
      tracee.listen_with(std::move(listener));
      return {};
    }
    if (tracee.execute() == 1) {
      TRY(listener, CallListener::take_from(socket));
    }
  }
  return refused(orders.error != 0 ? orders.error : ESRCH);
}

Result<Started> start_process(int program_file, int clock_file) {
  int sockets[2];
  if (syscall(SYS_socketpair, AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, sockets) != 0) {
    return refused(errno);
  }
  // The refusal of another filter, such as Docker's, would win over our listener.
  const bool has_host_filter = prctl(PR_GET_SECCOMP) != 0;
  Orders orders = {.program_file = program_file,
                   .clock_file = clock_file,
                   .socket = sockets[0],
                   .listens = !has_host_filter && CallListener::has_room_for_another()};
  // With the simulator's memory instead of a copy: that would cost more the larger it is.
  const auto stack = std::make_unique_for_overwrite<char[]>(kStackBytes);
  const pid_t id = clone(begin, stack.get() + kStackBytes, CLONE_VM | SIGCHLD, &orders);
  constexpr long kOptions = PTRACE_O_EXITKILL | PTRACE_O_TRACECLONE | PTRACE_O_TRACEFORK |
                            PTRACE_O_TRACEVFORK | PTRACE_O_TRACEEXEC | PTRACE_O_TRACESECCOMP |
                            PTRACE_O_TRACESYSGOOD;
  const bool is_traced = id > 0 && ptrace(PTRACE_SEIZE, id, nullptr, kOptions) == 0;
  const int error = errno;
  if (is_traced) CHECK(write(sockets[1], "", 1) == 1);
  auto tracee = std::make_unique<Tracee>(id);
  const Result<void> begun =
      is_traced ? run_to_empty_program(*tracee, orders, sockets[1]) : refused(error);
  if (!begun && id > 0 && !tracee->has_ended()) discard(*tracee);
  close(sockets[0]);
  close(sockets[1]);
  if (!begun) return begun.error();
  const bool is_fixed = lay_out_memory(*tracee, orders.is_randomised);
  return Started{.tracee = std::move(tracee), .has_fixed_addresses = is_fixed};
}

// A host that has failed kMaxLaunches times in a row will not do better.
constinit bool has_given_up_fixed_addresses = false;

Result<Started> start_with_fixed_addresses(int clock_file) {
  static constexpr EmptyProgram kEmpty;
  const int program_file = memfd_create("simulated", MFD_CLOEXEC);
  if (program_file < 0) return refused(errno);
  CHECK(write(program_file, &kEmpty, sizeof kEmpty) == sizeof kEmpty);
  auto started = start_process(program_file, clock_file);
  for (int launches = 1;
       started && !started->has_fixed_addresses && !has_given_up_fixed_addresses;) {
    discard(*started->tracee);
    started = start_process(program_file, clock_file);
    has_given_up_fixed_addresses = ++launches == kMaxLaunches;
  }
  close(program_file);
  return started;
}

}  // namespace

Result<std::unique_ptr<Tracee>> launch(int clock_file) {
  TRY(Started started, start_with_fixed_addresses(clock_file));
  return std::move(started.tracee);
}

bool launches_with_fixed_addresses() {
  const WatchTimer timer;
  const int clock_file = memfd_create("clocks", MFD_CLOEXEC);
  const auto started = start_with_fixed_addresses(clock_file);
  close(clock_file);
  if (started) discard(*started->tracee);
  return started && started->has_fixed_addresses;
}

}  // namespace keelson::packaged
