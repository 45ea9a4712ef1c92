// Tested by tests/sim/kernel/both/signal_checks.py.
#include "sim/kernel/core/signal_timers.h"

#include <sys/time.h>

#include <algorithm>
#include <climits>
#include <utility>

#include "core/base/check.h"
#include "sim/kernel/core/clocks.h"
#include "sim/kernel/core/kernel.h"
#include "sim/kernel/core/process.h"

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

IntervalTimer& SignalTimers::alarm(int which) {
  std::unique_ptr<IntervalTimer>& timer = alarms_.at(static_cast<std::size_t>(which));
  if (timer != nullptr) return *timer;
  constexpr std::array kSent = {SIGALRM, SIGVTALRM, SIGPROF};
  const int signal = kSent.at(static_cast<std::size_t>(which));
  ProcessorClock used;
  if (which != ITIMER_REAL) used = [this] { return process_.processor_time; };
  timer = std::make_unique<IntervalTimer>(
      process_.kernel,
      [this, signal](std::uint64_t) { process_.signal(signal_from_kernel(signal)); },
      std::move(used));
  return *timer;
}

int SignalTimers::create(clockid_t clock, ProcessorClock used, const sigevent* event) {
  const int id = next_id_++;
  sigevent how = {};
  how.sigev_notify = SIGEV_SIGNAL;
  how.sigev_signo = SIGALRM;
  how.sigev_value.sival_int = id;
  if (event != nullptr) how = *event;
  const auto on_expiry = [this, id, how](std::uint64_t expirations) { send(id, how, expirations); };
  CHECK(!created_.contains(id));
  created_[id] = {
      .clock = clock,
      .timer = std::make_unique<IntervalTimer>(process_.kernel, on_expiry, std::move(used))};
  return id;
}

SignalTimers::Created* SignalTimers::find(int id) {
  const auto found = created_.find(id);
  return found == created_.end() ? nullptr : &found->second;
}

void SignalTimers::limit_processor_time() {
  limit_.reset();
  const rlim_t seconds = process_.limits[RLIMIT_CPU].rlim_cur;
  if (seconds > INT_MAX) return;
  const auto on_expiry = [this](std::uint64_t) {
    rlimit& limit = process_.limits[RLIMIT_CPU];
    const auto used = static_cast<rlim_t>(process_.processor_time / std::chrono::seconds(1));
    if (used >= limit.rlim_max) return process_.end(SIGKILL, "ended by SIGKILL, for RLIMIT_CPU");
    limit.rlim_cur = used + 1;
    process_.signal(signal_from_kernel(SIGXCPU));
  };
  limit_ = std::make_unique<IntervalTimer>(process_.kernel, on_expiry,
                                           [this] { return process_.processor_time; });
  // The nanosecond keeps a limit of 0 from stopping the timer.
  limit_->set({.it_interval = {1, 0}, .it_value = {static_cast<time_t>(seconds), 1}},
              CLOCK_MONOTONIC, true);
}

void SignalTimers::clear() {
  limit_.reset();
  alarms_ = {};
  created_.clear();
}

void SignalTimers::send(int id, const sigevent& event, std::uint64_t expirations) {
  if (event.sigev_notify == SIGEV_NONE) return;
  const bool is_for_thread = event.sigev_notify == SIGEV_THREAD_ID;
  Thread* const thread = is_for_thread ? process_.find_thread(event._sigev_un._tid) : nullptr;
  if (is_for_thread && thread == nullptr) return;
  PendingSignals& pending = is_for_thread ? thread->signals : process_.signals;
  int& overruns = created_.at(id).overruns;
  // A timer has at most one signal pending.
  const bool is_pending = pending.has_from_timer(event.sigev_signo, id);
  const std::uint64_t missed = is_pending ? overruns + expirations : expirations - 1;
  overruns = static_cast<int>(std::min<std::uint64_t>(missed, INT_MAX));
  if (is_pending) return;
  siginfo_t about = {};
  about.si_signo = event.sigev_signo;
  about.si_code = SI_TIMER;
  about.si_timerid = id;
  about.si_overrun = overruns;
  about.si_value = event.sigev_value;
  process_.signal(about, thread);
}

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
