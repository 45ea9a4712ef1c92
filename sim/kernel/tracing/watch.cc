// Tested by tests/sim/kernel/program_test.cc.
#include "sim/kernel/tracing/watch.h"

#include <dirent.h>
#include <fcntl.h>
#include <fmt/format.h>
#include <sys/ptrace.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <charconv>
#include <csignal>
#include <ctime>
#include <string_view>

#include "core/base/check.h"
#include "sim/kernel/tracing/call_listener.h"
#include "sim/kernel/tracing/time_instructions.h"

namespace keelson::packaged {

namespace {

constexpr long kPeriodNs = 20'000'000;
constexpr int kRingsBeforeLook = 2;
constexpr int kMostDoublings = 3;

// What the handler of the timer's signal reads, which has no argument.
struct State {
  volatile pid_t thread = 0;            // 0: the simulator itself runs.
  volatile std::sig_atomic_t turn = 0;  // Counts the times that a thread was let run.
  volatile int patience = 0;            // The timer rings so often before it is interrupted.
  volatile bool has_interrupted = false;
  std::sig_atomic_t turn_seen = 0;
  int rings = 0;   // How often the timer rang in that turn.
  int timers = 0;  // How many WatchTimers there are.
  timer_t timer = {};
};
constinit State state;

// True if this is the first thread of a process that the real kernel has killed.
bool is_dead_leader(pid_t thread) {
  char byte = 0;
  const iovec here = {.iov_base = &byte, .iov_len = 1};
  const iovec nowhere = {.iov_base = nullptr, .iov_len = 1};
  const bool has_memory = process_vm_readv(thread, &here, 1, &nowhere, 1, 0) >= 0 || errno != ESRCH;
  return !has_memory && syscall(SYS_tgkill, thread, thread, 0) == 0;
}

// The real kernel reports the end of a first thread only after the tracer has collected the others.
// This runs in a signal handler, so it does not allocate.
void collect_other_threads(pid_t leader) {
  char path[32] = {};
  fmt::format_to_n(path, sizeof path - 1, "/proc/{}/task", leader);
  const long folder = syscall(SYS_openat, AT_FDCWD, path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  if (folder < 0) return;
  alignas(dirent64) char entries[2048];
  const long size = syscall(SYS_getdents64, folder, entries, sizeof entries);
  for (long at = 0; at < size;) {
    const auto* const entry = reinterpret_cast<const dirent64*>(entries + at);
    const std::string_view name = entry->d_name;
    pid_t thread = 0;
    std::from_chars(name.begin(), name.end(), thread);
    if (thread > 0 && thread != leader) waitpid(thread, nullptr, __WALL | WNOHANG);
    at += entry->d_reclen;
  }
  syscall(SYS_close, folder);
}

void on_ring(int) {
  const pid_t thread = state.thread;
  if (thread == 0) return;
  CallListener::wake();  // Another thread of the simulator may have taken a SIGCHLD.
  if (state.turn_seen != state.turn) {
    state.turn_seen = state.turn;
    state.rings = 0;
  } else if (++state.rings >= state.patience) {
    state.rings = 0;
    state.has_interrupted = true;
    const int error = errno;
    syscall(SYS_ptrace, PTRACE_INTERRUPT, thread, nullptr, nullptr);
    if (is_dead_leader(thread)) collect_other_threads(thread);
    errno = error;
  }
}

}  // namespace

WatchTimer::WatchTimer() {
  if (++state.timers > 1) return;
  const int signal = SIGRTMIN + 7;
  struct sigaction action = {};
  action.sa_handler = on_ring;
  action.sa_flags = SA_RESTART;
  CHECK(sigaction(signal, &action, nullptr) == 0);
  sigevent event = {};
  event.sigev_notify = SIGEV_THREAD_ID;
  event.sigev_signo = signal;
  event._sigev_un._tid = static_cast<pid_t>(syscall(SYS_gettid));
  CHECK(timer_create(CLOCK_MONOTONIC, &event, &state.timer) == 0);
  const itimerspec period = {.it_interval = {.tv_sec = 0, .tv_nsec = kPeriodNs},
                             .it_value = {.tv_sec = 0, .tv_nsec = kPeriodNs}};
  CHECK(timer_settime(state.timer, 0, &period, nullptr) == 0);
}

WatchTimer::~WatchTimer() {
  CHECK(state.timers > 0);
  if (--state.timers > 0) return;
  CHECK(timer_delete(state.timer) == 0);
  set_own_cpuid_trap(false);  // No traced thread is left.
}

Watch::Watch(pid_t thread, int looks) {
  CHECK(state.timers > 0);
  state.turn = state.turn + 1;
  state.patience = kRingsBeforeLook << std::min(looks, kMostDoublings);
  state.has_interrupted = false;
  state.thread = thread;
}

bool Watch::end() {
  state.thread = 0;
  return state.has_interrupted;
}

Watch::~Watch() {
  state.thread = 0;
}

}  // namespace keelson::packaged
