// Clocks: what time it is for the packaged programs of a machine.
//
// The machine's clock stands still while a thread runs. So that a loop which waits for a clock
// ends, each system call takes a microsecond and each look at a clock 50 ns or more. The programs'
// time then is ahead of the machine's, and a thread that is too far ahead sleeps.
#pragma once

#include <sys/time.h>

#include <cstdint>
#include <ctime>
#include <functional>
#include <optional>

#include "core/runtime/clock.h"
#include "core/runtime/env.h"
#include "sim/kernel/vdso/clock_page.h"

namespace keelson::packaged {

class Clocks {
 public:
  static constexpr Duration kTimeOfCall = std::chrono::microseconds(1);

  explicit Clocks(Env& env);
  ~Clocks();
  Clocks(const Clocks&) = delete;
  Clocks& operator=(const Clocks&) = delete;

  // CLOCK_MONOTONIC, on the machine's clock, so that sums with it are deadlines.
  Instant now() const;
  // The same since the origin of any clock.
  Duration now_by(clockid_t clock) const;
  Deadline in(Duration span) const;
  // When that clock shows `at`.
  Deadline when(clockid_t clock, Duration at) const;

  // Before and after a thread runs.
  void begin_turn();
  // Suspends if the programs' time is too far ahead of the machine's.
  void end_turn();
  // The thread runs for so long.
  void spend(Duration span) { page_->now += span.count(); }

  // A file with the vDSO and, in its second page, the clocks.
  int file() const { return file_; }
  ClockPage& page() { return *page_; }

 private:
  Env& env_;
  int file_ = -1;
  ClockPage* page_ = nullptr;
};

class Thread;

// The clocks that count the processor time of one thread or process.

// Returns the time that has been used, or nothing once the thread or process is gone.
using ProcessorClock = std::function<std::optional<Duration>()>;

// Returns null if `clock` counts no processor time. A negative number names a process or a thread.
ProcessorClock processor_clock(const Thread& caller, clockid_t clock);

// Times as system calls pass them.

constexpr std::int64_t kNsPerSecond = 1'000'000'000;

inline bool is_valid(const timespec& time) {
  return time.tv_sec >= 0 && time.tv_nsec >= 0 && time.tv_nsec < kNsPerSecond;
}

// A time of more than 290 years becomes the longest Duration. REQUIRES: is_valid(time).
inline Duration span_of(const timespec& time) {
  if (time.tv_sec >= INT64_MAX / kNsPerSecond) return Duration::max();
  return Duration(time.tv_sec * kNsPerSecond + time.tv_nsec);
}

inline timespec as_timespec(Duration span) {
  return {.tv_sec = span.count() / kNsPerSecond, .tv_nsec = span.count() % kNsPerSecond};
}

inline timeval as_timeval(Duration span) {
  return {.tv_sec = span.count() / kNsPerSecond, .tv_usec = span.count() % kNsPerSecond / 1000};
}

}  // namespace keelson::packaged
