// Tested by tests/tools/simulate/watchdog_test.cc.
#include "tools/engine/crashes/watchdog.h"

#include <execinfo.h>
#include <fcntl.h>
#include <fmt/format.h>
#include <sys/resource.h>
#include <sys/time.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <csignal>
#include <ctime>
#include <string>
#include <utility>

#include "core/base/check.h"
#include "core/runtime/fiber.h"
#include "scenarios/base/checker/check_in_progress.h"
#include "sim/interruption.h"
#include "sim/machine.h"
#include "sim/tripwire/tripwire.h"
#include "tools/engine/crashes/crashes.h"
#include "tools/engine/crashes/places.h"

namespace keelson::simulate {

namespace {

constexpr std::int64_t kLooksAtAnEvent = 4;
constexpr std::int64_t kPatienceForTheSystem = 3;

// There is one state for the process, as there is one handler for its signal. Time is counted in
// ticks that stop while the process is stopped, so a machine that slept causes no false report.
struct State {
  std::atomic<sim::World*> world = nullptr;
  std::int64_t looks_at_run = 0;               // The most that there may be.
  std::int64_t of_processor = 0, of_wall = 0;  // At the present event.
  std::int64_t of_run = 0;
  std::int64_t of_programs_before_us = 0;
  std::int64_t worked_us = 0;  // By the processor, up to the last look by the wall clock.
  std::uint64_t event = 0;
  std::int64_t tick_ms = 0;
  std::int64_t looks_past_limit = 0;
  std::array<char, 32> name_of_run = {};
  std::int64_t wall_ms = 0, progress_every_ms = 0;  // 0: no progress is shown.
  bool is_terminal = false;
  std::array<char, 400> test = {};
  std::int64_t test_ms = 0, test_began_ms = 0;
};
constinit State state;

std::int64_t worked_us(int who = RUSAGE_SELF) {
  rusage used = {};
  CHECK(getrusage(who, &used) == 0);
  return (used.ru_utime.tv_sec + used.ru_stime.tv_sec) * 1'000'000 + used.ru_utime.tv_usec +
         used.ru_stime.tv_usec;
}

std::int64_t real_ms() {
  const sim::TripwireLifted lifted;
  timespec time = {};
  clock_gettime(CLOCK_MONOTONIC, &time);
  return time.tv_sec * 1000 + time.tv_nsec / 1'000'000;
}

std::int64_t worked_by_process_us(pid_t process) {
  clockid_t clock = 0;
  timespec time = {};
  if (clock_getcpuclockid(process, &clock) != 0 || clock_gettime(clock, &time) != 0) return 0;
  return time.tv_sec * 1'000'000 + time.tv_nsec / 1000;
}

// All simulated processes are children of this thread. Runs in a signal handler, so it does not
// allocate.
std::int64_t worked_by_programs_us() {
  const sim::TripwireLifted lifted;
  std::int64_t sum = worked_us(RUSAGE_CHILDREN);
  const int children = open("/proc/thread-self/children", O_RDONLY | O_CLOEXEC);
  if (children < 0) return sum;
  pid_t child = 0;
  char text[256];
  for (ssize_t size = 0; (size = read(children, text, sizeof text)) > 0;) {
    for (const char letter : std::string_view(text, static_cast<std::size_t>(size))) {
      if (letter == ' ') {
        sum += worked_by_process_us(std::exchange(child, 0));
      } else {
        child = child * 10 + (letter - '0');
      }
    }
  }
  close(children);
  return sum;
}

// The timer of the processor counts only this process, which may wait for programs most of the
// time.
bool is_run_too_long() {
  const std::int64_t programs_ms = (worked_by_programs_us() - state.of_programs_before_us) / 1000;
  return state.of_run + programs_ms / state.tick_ms > state.looks_at_run;
}

// A process that waits does nothing but look; one that works on a busy machine works now and then.
bool has_worked() {
  constexpr std::int64_t kToLookUs = 200;
  const std::int64_t now = worked_us();
  return now - std::exchange(state.worked_us, now) > kToLookUs;
}

void set_timers(std::int64_t ms) {
  const timeval span{.tv_sec = ms / 1000, .tv_usec = ms % 1000 * 1000};
  const itimerval timer{.it_interval = span, .it_value = span};
  CHECK(setitimer(ITIMER_PROF, &timer, nullptr) == 0);
  CHECK(setitimer(ITIMER_REAL, &timer, nullptr) == 0);
}

[[noreturn]] void report(sim::World* world, const void* context, std::string_view why,
                         const std::string& program = "") {
  const sim::TripwireLifted lifted;
  set_timers(0);
  const Fiber* const fiber = Fiber::current();
  const sim::Machine* const machine = world == nullptr ? nullptr : world->running();
  const std::string who = fiber == nullptr
                              ? "the scenario itself"
                              : fmt::format("fiber '{}' of {}", fiber->name(),
                                            machine == nullptr ? "no machine" : machine->name());
  end_run_by({.oracle = "stuck",
              .kind = who,
              .message = fmt::format("{} {}: it is in {}", who, why,
                                     program.empty() ? functions_interrupted(context) : program)});
}

[[noreturn]] void report_long_run(const void* context, const std::string& program) {
  report(state.world, context,
         fmt::format("runs after {} s in which the run has not ended",
                     state.looks_at_run * state.tick_ms / 1000),
         program);
}

// The stack of a tested program says more than ours, so the programs get time for one more call.
void end_long_run(const void* context) {
  constexpr int kLooksForACall = 3;
  const bool has_programs = worked_by_programs_us() > state.of_programs_before_us;
  if (!has_programs || ++state.looks_past_limit > kLooksForACall) report_long_run(context, "");
  sim::Interruption::handler = [](const std::string& where) { report_long_run(nullptr, where); };
}

// Runs in a signal handler, so it does not allocate.
void show_progress(sim::World& world) {
  const sim::TripwireLifted lifted;
  state.wall_ms += state.tick_ms;
  if (state.progress_every_ms == 0 || state.wall_ms % state.progress_every_ms >= state.tick_ms) {
    return;
  }
  const std::string_view test = state.test.data();
  char line[600];
  const auto written = fmt::format_to_n(
      line, sizeof line, "{}{} is at {} virtual seconds after {} s{}{}\n",
      state.is_terminal ? "\r\033[K" : "", state.name_of_run.data(), world.now().ns / 1'000'000'000,
      state.wall_ms / 1000, test.empty() ? "" : ", in the test ", test.substr(test.find(':') + 1));
  [[maybe_unused]] const auto ignored = write(STDERR_FILENO, line, written.size);
}

void end_slow_test() {
  if (state.test_ms == 0 || state.test[0] == 0 || real_ms() - state.test_began_ms < state.test_ms)
    return;
  const sim::TripwireLifted lifted;
  set_timers(0);
  end_run_by({.oracle = "stuck",
              .kind = "a slow test",
              .message = "a test holds the baseline up",
              .slow_test = state.test.data()});
}

void on_look(int signal, siginfo_t*, void* context) {
  const int error = errno;
  sim::World* const world = state.world;
  const std::uint64_t event = world == nullptr ? 0 : world->events().taken();
  if (event != state.event) state.of_processor = state.of_wall = 0;
  state.event = event;
  if (checker::CheckInProgress::exists()) state.of_processor = 0;
  if (signal == SIGALRM && world != nullptr) show_progress(*world);
  if (signal == SIGALRM) end_slow_test();
  if (signal == SIGPROF) ++state.of_run;
  if (is_run_too_long()) end_long_run(context);
  if (signal == SIGPROF) {
    if (world != nullptr && ++state.of_processor > kLooksAtAnEvent) {
      report(world, context,
             fmt::format("has not waited for {} ms", kLooksAtAnEvent * state.tick_ms));
    }
  } else if (has_worked()) {
    state.of_wall = 0;
  } else if (world != nullptr && ++state.of_wall > kPatienceForTheSystem * kLooksAtAnEvent) {
    report(world, context, "waits for the operating system, and blocks all other fibers");
  }
  errno = error;
}

}  // namespace

Watchdog::Watchdog(const RunTimes& times) {
  CHECK(state.tick_ms == 0 && times.event_ms >= kLooksAtAnEvent);
  state.tick_ms = times.event_ms / kLooksAtAnEvent;
  state.looks_at_run = std::max<std::int64_t>(1, times.run_ms / state.tick_ms);
  state.of_processor = state.of_wall = state.of_run = state.looks_past_limit = 0;
  state.of_programs_before_us = worked_by_programs_us();
  state.wall_ms = state.progress_every_ms = 0;
  state.test = {};
  state.test_ms = times.test_ms;
  void* frame = nullptr;
  backtrace(&frame, 1);  // Loads what it needs: not for the first time in a handler.
  struct sigaction action = {};
  action.sa_sigaction = on_look;
  action.sa_flags = SA_SIGINFO | SA_ONSTACK | SA_RESTART;
  // The two timers may fire together. If one interrupted the other, the report would name on_look.
  sigemptyset(&action.sa_mask);
  sigaddset(&action.sa_mask, SIGPROF);
  sigaddset(&action.sa_mask, SIGALRM);
  CHECK(sigaction(SIGPROF, &action, nullptr) == 0);
  CHECK(sigaction(SIGALRM, &action, nullptr) == 0);
  set_timers(state.tick_ms);
}

Watchdog::~Watchdog() {
  set_timers(0);
  std::signal(SIGPROF, SIG_IGN);  // One may be on its way.
  std::signal(SIGALRM, SIG_DFL);
  sim::Interruption::handler = nullptr;
  state.world = nullptr;
  state.tick_ms = 0;
}

void Watchdog::show_progress_of(std::string_view run) {
  state.name_of_run = {};
  run.copy(state.name_of_run.data(), state.name_of_run.size() - 1);
  state.is_terminal = isatty(STDERR_FILENO) == 1;
  state.progress_every_ms = state.is_terminal ? 10'000 : 30'000;
}

// A signal may come at any point, so the first letter is written last.
void Watchdog::enter_test(const std::string& test) {
  state.test[0] = 0;
  std::atomic_signal_fence(std::memory_order_seq_cst);
  if (test.empty() || test.size() >= state.test.size()) return;
  std::copy_n(test.c_str() + 1, test.size(), state.test.begin() + 1);
  state.test_began_ms = real_ms();
  std::atomic_signal_fence(std::memory_order_seq_cst);
  state.test[0] = test.front();
}

void Watchdog::watch(sim::World* world) {
  state.world = world;
}

}  // namespace keelson::simulate
