// Tested by tests/sim/kernel/both/signal_checks.py.
#include "sim/kernel/core/interval_timer.h"

#include <algorithm>
#include <utility>

#include "core/base/check.h"
#include "sim/kernel/core/kernel.h"
#include "sim/kernel/core/time_values.h"

namespace keelson::packaged {

namespace {

using namespace std::chrono_literals;

// Sums of times below this cannot overflow.
constexpr Duration kFarFuture = Duration::max() / 2;

// A timer that is stopped unwinds its fiber.
class RunningTimer {
 public:
  explicit RunningTimer(Kernel& kernel) : count_(++kernel.running_timers) {}
  ~RunningTimer() { --count_; }
  RunningTimer(const RunningTimer&) = delete;
  RunningTimer& operator=(const RunningTimer&) = delete;

 private:
  int& count_;
};

}  // namespace

IntervalTimer::IntervalTimer(Kernel& kernel, std::function<void(std::uint64_t)> on_expiry,
                             ProcessorClock used)
    : kernel_(kernel),
      on_expiry_(std::move(on_expiry)),
      used_(std::move(used)),
      fibers_(kernel.env.scheduler) {}

Duration IntervalTimer::now() const {
  return used_ ? used_().value_or(0ns) : kernel_.clocks.now_by(clock_);
}

void IntervalTimer::set(const itimerspec& setting, clockid_t clock, bool is_absolute) {
  CHECK(is_valid(setting.it_value) && is_valid(setting.it_interval));
  fibers_.stop();
  const Duration value = std::min(span_of(setting.it_value), kFarFuture);
  interval_ = std::min(span_of(setting.it_interval), kFarFuture);
  is_set_ = value != 0ns;
  // A relative timer does not move when the wall clock is set.
  clock_ = is_absolute ? clock : CLOCK_MONOTONIC;
  next_ = is_absolute ? value : now() + value;
  if (is_set_ && value < kFarFuture) fibers_.spawn("timer", [this] { run(); });
}

itimerspec IntervalTimer::get() const {
  const Duration left = is_set_ ? std::max(next_ - now(), 1ns) : 0ns;
  return {.it_interval = as_timespec(interval_), .it_value = as_timespec(left)};
}

void IntervalTimer::run() {
  const RunningTimer running(kernel_);
  Clocks& clocks = kernel_.clocks;
  while (is_set_) {
    clocks.begin_turn();
    const Duration left = next_ - now();
    if (left > 0ns) {
      // The wall clock may be set meanwhile. Expirations that are very close come together.
      const Duration longest = clock_ == CLOCK_REALTIME ? Duration(100ms) : left;
      Duration shortest = interval_ != 0ns ? 20us : 0us;
      // Processor time passes no faster than the clock. Linux looks at it once a tick.
      if (used_) shortest = 4ms;
      kernel_.env.scheduler.sleep_until(clocks.in(std::max(std::min(left, longest), shortest)).at);
      continue;
    }
    is_set_ = interval_ != 0ns;
    const std::int64_t expirations = is_set_ ? 1 - left / interval_ : 1;
    CHECK(expirations >= 1);
    next_ += expirations * interval_;
    on_expiry_(static_cast<std::uint64_t>(expirations));
  }
}

}  // namespace keelson::packaged
