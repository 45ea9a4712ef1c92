// Tested by tests/sim/kernel/program_test.cc.
#include <sys/syscall.h>
#include <sys/time.h>

#include <algorithm>

#include "sim/kernel/core/clocks.h"
#include "sim/kernel/core/job.h"
#include "sim/kernel/core/kernel.h"
#include "sim/kernel/time/call_lists.h"
#include "sim/kernel/tracing/memory.h"

namespace keelson::packaged {

namespace {

// Returns nothing if there is no such clock.
std::optional<Duration> time_by(Thread& thread, clockid_t clock) {
  if (const ProcessorClock used = processor_clock(thread, clock)) return used();
  if (clock > CLOCK_TAI || clock == CLOCK_TAI - 1) return std::nullopt;
  return thread.kernel.clocks.now_by(clock);
}

// For the usual clocks, programs look at our page instead (vdso).
Outcome call_clock_gettime(Thread& thread, const Arguments& call) {
  const auto now = time_by(thread, call.as_int(0));
  return now ? write_value(thread.tracee(), call[1], as_timespec(*now)) : -EINVAL;
}

Outcome call_clock_getres(Thread& thread, const Arguments& call) {
  if (!time_by(thread, call.as_int(0))) return -EINVAL;
  return call[1] == 0 ? 0 : write_value(thread.tracee(), call[1], as_timespec(Duration(1)));
}

Outcome call_gettimeofday(Thread& thread, const Arguments& call) {
  if (call[0] == 0) return 0;
  return write_value(thread.tracee(), call[0],
                     as_timeval(thread.kernel.clocks.now_by(CLOCK_REALTIME)));
}

Outcome call_time(Thread& thread, const Arguments& call) {
  const time_t now = as_timespec(thread.kernel.clocks.now_by(CLOCK_REALTIME)).tv_sec;
  if (call[0] != 0 && write_value(thread.tracee(), call[0], now) < 0) return -EFAULT;
  return now;
}

// `left_at` is where a relative sleep that is interrupted says how much was left; 0: nowhere.
Outcome sleep_until(Thread& thread, Deadline deadline, std::uint64_t left_at) {
  while (true) {
    const Thread::Wakeup wakeup = thread.sleep(deadline);
    if (wakeup == Thread::Wakeup::late) return 0;
    if (wakeup == Thread::Wakeup::woken) continue;
    const Duration left = std::max(deadline.at - thread.kernel.clocks.now(), Duration::zero());
    if (left_at != 0) write_value(thread.tracee(), left_at, as_timespec(left));
    return kEndsWait;
  }
}

Outcome sleep_at_least(Thread& thread, Duration span, std::uint64_t left_at) {
  if (span > Duration::zero()) span = std::max(span, thread.process.job.observer.shortest_sleep());
  return sleep_until(thread, thread.kernel.clocks.in(span), left_at);
}

Outcome call_nanosleep(Thread& thread, const Arguments& call) {
  const auto span = read_value<timespec>(thread.tracee(), call[0]);
  if (!span || !is_valid(*span)) return span ? -EINVAL : -EFAULT;
  return sleep_at_least(thread, span_of(*span), call[1]);
}

Outcome call_clock_nanosleep(Thread& thread, const Arguments& call) {
  const auto time = read_value<timespec>(thread.tracee(), call[2]);
  if (!time || !is_valid(*time)) return time ? -EINVAL : -EFAULT;
  if (!time_by(thread, call.as_int(0))) return -EINVAL;
  const Clocks& clocks = thread.kernel.clocks;
  const Duration span = span_of(*time);
  if ((call[1] & TIMER_ABSTIME) == 0) return sleep_at_least(thread, span, call[3]);
  return sleep_until(thread, clocks.when(call.as_int(0), span), 0);
}

}  // namespace

Calls clock_calls() {
  static constexpr NumberedCall kCalls[] = {
      {SYS_clock_gettime, call_clock_gettime},
      {SYS_clock_getres, call_clock_getres},
      {SYS_gettimeofday, call_gettimeofday},
      {SYS_time, call_time},
      {SYS_clock_settime, fail_with<EPERM>, Support::refused, "Only storms set the clock."},
      {SYS_settimeofday, fail_with<EPERM>, Support::refused, "Only storms set the clock."},
      {SYS_nanosleep, call_nanosleep},
      {SYS_clock_nanosleep, call_clock_nanosleep},
  };
  return kCalls;
}

}  // namespace keelson::packaged
