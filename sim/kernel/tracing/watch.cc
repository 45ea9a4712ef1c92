// Tested by tests/sim/kernel/program_test.cc.
#include "sim/kernel/tracing/watch.h"

#include <sys/ptrace.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <algorithm>
#include <csignal>
#include <ctime>

#include "core/base/check.h"
#include "sim/kernel/tracing/call_listener.h"
#include "sim/kernel/tracing/cpuid.h"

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
    syscall(SYS_ptrace, PTRACE_INTERRUPT, thread, nullptr, nullptr);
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
