// Tested by tests/sim/posix/program_test.cc.
#include <sys/time.h>

#include <algorithm>
#include <ctime>

#include "sim/posix/calls.h"
#include "sim/posix/clocks.h"

namespace keelson::posix {

Duration now_by(Kernel& kernel, clockid_t clock) {
  if (clock == CLOCK_REALTIME || clock == CLOCK_REALTIME_COARSE) {
    return std::chrono::milliseconds(kernel.env.clock.wall_ms());
  }
  return Duration(kernel.env.clock.now().ns);
}

Deadline deadline_by(Kernel& kernel, clockid_t clock, const timespec& at) {
  return Deadline::in(kernel.env.clock, span_of(at) - now_by(kernel, clock));
}

Duration span_of(const timespec& time) {
  // Programs say "for ever" with the largest time, which a Duration cannot hold.
  constexpr std::time_t kLongest = 6'000'000'000;
  return std::chrono::seconds(std::clamp(time.tv_sec, -kLongest, kLongest)) +
         std::chrono::nanoseconds(time.tv_nsec);
}

timespec as_timespec(Duration span) {
  constexpr std::int64_t kSecond = 1'000'000'000;
  return {.tv_sec = span.count() / kSecond, .tv_nsec = span.count() % kSecond};
}

void sleep_until(Kernel& kernel, clockid_t clock, Duration at) {
  constexpr Duration kLook = std::chrono::milliseconds(100);
  const bool may_be_set = clock == CLOCK_REALTIME || clock == CLOCK_REALTIME_COARSE;
  for (Duration left; (left = at - now_by(kernel, clock)) > Duration::zero();) {
    kernel.env.scheduler.sleep_for(may_be_set ? std::min(left, kLook) : left);
  }
}

namespace {

Outcome sleep_for(Process& process, Duration span) {
  process.env.scheduler.sleep_for(span);
  return 0;
}

}  // namespace

void add_calls_of_time(Calls& calls) {
  calls.answer({"clock_gettime"}, [](Process& process, clockid_t clock, timespec* now) {
    process.pass_time();
    *now = as_timespec(now_by(process, clock));
    return 0;
  });
  calls.answer({"clock_getres"}, [](Process&, clockid_t, timespec* grain) {
    if (grain != nullptr) *grain = as_timespec(Duration(1));
    return 0;
  });
  calls.answer({"gettimeofday"}, [](Process& process, timeval* now, void*) {
    process.pass_time();
    const std::int64_t ms = process.env.clock.wall_ms();
    *now = {.tv_sec = ms / 1000, .tv_usec = ms % 1000 * 1000};
    return 0;
  });
  calls.answer({"time"}, [](Process& process, time_t* now) {
    process.pass_time();
    const time_t seconds = process.env.clock.wall_ms() / 1000;
    if (now != nullptr) *now = seconds;
    return seconds;
  });
  calls.answer({"nanosleep"}, [](Process& process, const timespec* span, timespec*) {
    return sleep_for(process, span_of(*span));
  });
  calls.answer(
      {"clock_nanosleep"},
      [](Process& process, clockid_t clock, int flags, const timespec* time, timespec*) -> Outcome {
        if ((flags & TIMER_ABSTIME) == 0) return sleep_for(process, span_of(*time));
        sleep_until(process, clock, span_of(*time));
        return 0;
      });
  calls.answer({"usleep"}, [](Process& process, useconds_t span) {
    return sleep_for(process, std::chrono::microseconds(span));
  });
  calls.answer({"sleep"}, [](Process& process, unsigned span) {
    return sleep_for(process, std::chrono::seconds(span));
  });
  // Whoever spins on it waits for something that takes time.
  calls.answer({"sched_yield"},
               [](Process& process) { return sleep_for(process, std::chrono::microseconds(1)); });
}

}  // namespace keelson::posix
