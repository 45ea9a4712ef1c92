// Tested by tests/sim/kernel/program_test.cc.
#include <sys/syscall.h>
#include <sys/time.h>
#include <sys/times.h>

#include "core/base/check.h"
#include "sim/kernel/calls/calls.h"
#include "sim/kernel/kernel.h"
#include "sim/kernel/calls/memory.h"
#include "sim/posix/clocks.h"

namespace keelson::packaged {

namespace {

// Most programs never make these calls: they look at our page (vdso).

Outcome call_clock_gettime(Thread& thread, const Arguments& call) {
  const Duration now = thread.process.kernel.clocks.now_by(call.as_int(0));
  return write_value(thread.tracee(), call[1], posix::as_timespec(now));
}

Outcome call_clock_getres(Thread& thread, const Arguments& call) {
  return call[1] == 0 ? 0 : write_value(thread.tracee(), call[1], posix::as_timespec(Duration(1)));
}

Outcome call_gettimeofday(Thread& thread, const Arguments& call) {
  if (call[0] == 0) return 0;
  const timespec now = posix::as_timespec(thread.process.kernel.clocks.now_by(CLOCK_REALTIME));
  return write_value(thread.tracee(), call[0],
                     timeval{.tv_sec = now.tv_sec, .tv_usec = now.tv_nsec / 1000});
}

Outcome call_time(Thread& thread, const Arguments& call) {
  const time_t now = posix::as_timespec(thread.process.kernel.clocks.now_by(CLOCK_REALTIME)).tv_sec;
  if (call[0] != 0 && write_value(thread.tracee(), call[0], now) < 0) return -EFAULT;
  return now;
}

Outcome call_times(Thread& thread, const Arguments& call) {
  constexpr Duration kTick = std::chrono::milliseconds(10);
  if (call[0] != 0 && write_value(thread.tracee(), call[0], tms{}) < 0) return -EFAULT;
  return thread.process.kernel.clocks.now_by(CLOCK_MONOTONIC) / kTick;
}

// `left_at` is where a relative sleep that is interrupted says how much was left; 0: nowhere.
Outcome sleep_until(Thread& thread, Deadline deadline, std::uint64_t left_at) {
  while (true) {
    const Thread::Wakeup wakeup = thread.sleep(deadline);
    if (wakeup == Thread::Wakeup::late) return 0;
    if (wakeup == Thread::Wakeup::woken) continue;
    const Duration left =
        std::max(deadline.at - thread.process.kernel.clocks.now(), Duration::zero());
    if (left_at != 0) write_value(thread.tracee(), left_at, posix::as_timespec(left));
    return kEndsWait;
  }
}

Outcome call_nanosleep(Thread& thread, const Arguments& call) {
  const auto span = read_value<timespec>(thread.tracee(), call[0]);
  if (!span) return -EFAULT;
  return sleep_until(thread, thread.process.kernel.clocks.in(posix::span_of(*span)), call[1]);
}

Outcome call_clock_nanosleep(Thread& thread, const Arguments& call) {
  const auto time = read_value<timespec>(thread.tracee(), call[2]);
  if (!time) return -EFAULT;
  const Clocks& clocks = thread.process.kernel.clocks;
  const Duration span = posix::span_of(*time);
  if ((call[1] & TIMER_ABSTIME) == 0) return sleep_until(thread, clocks.in(span), call[3]);
  return sleep_until(thread, clocks.when(call.as_int(0), span), 0);
}

}  // namespace

std::span<const NumberedCall> calls_of_time() {
  static constexpr NumberedCall kCalls[] = {
      {SYS_clock_gettime, call_clock_gettime},
      {SYS_clock_getres, call_clock_getres},
      {SYS_gettimeofday, call_gettimeofday},
      {SYS_time, call_time},
      {SYS_times, call_times},
      {SYS_nanosleep, call_nanosleep},
      {SYS_clock_nanosleep, call_clock_nanosleep},
  };
  return kCalls;
}

}  // namespace keelson::packaged
