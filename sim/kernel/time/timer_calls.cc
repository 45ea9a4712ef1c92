// Calls for the three kinds of timers: alarms, those of timer_create(), and descriptors.
// Tested by tests/sim/kernel/both/signal_checks.py.
#include <sys/epoll.h>
#include <sys/syscall.h>
#include <sys/timerfd.h>

#include <cstring>

#include "sim/kernel/core/clocks.h"
#include "sim/kernel/core/kernel.h"
#include "sim/kernel/time/call_lists.h"
#include "sim/kernel/tracing/memory.h"

namespace keelson::packaged {

namespace {

bool can_have_timers(clockid_t clock) {
  return clock == CLOCK_REALTIME || clock == CLOCK_MONOTONIC || clock == CLOCK_BOOTTIME;
}

// timer_settime() and timerfd_settime() have the same arguments.
Outcome set_timer(Thread& thread, const Arguments& call, IntervalTimer& timer, clockid_t clock) {
  const auto setting = read_value<itimerspec>(thread.tracee(), call[2]);
  if (!setting) return -EFAULT;
  if (!is_valid(setting->it_value) || !is_valid(setting->it_interval)) return -EINVAL;
  if (call[3] != 0 && write_value(thread.tracee(), call[3], timer.get()) < 0) return -EFAULT;
  timer.set(*setting, clock, (call[1] & TIMER_ABSTIME) != 0);
  return 0;
}

// --- alarms ---

Outcome call_alarm(Thread& thread, const Arguments& call) {
  IntervalTimer& alarm = thread.process.timers.alarm(ITIMER_REAL);
  const timespec left = alarm.get().it_value;
  const timespec span = {.tv_sec = static_cast<unsigned>(call[0]), .tv_nsec = 0};
  alarm.set({.it_interval = {}, .it_value = span}, CLOCK_MONOTONIC, false);
  const bool rounds_up = left.tv_nsec >= kNsPerSecond / 2 || (left.tv_sec == 0 && left.tv_nsec > 0);
  return left.tv_sec + (rounds_up ? 1 : 0);
}

Outcome call_itimer(Thread& thread, const Arguments& call) {
  if (call.as_int(0) < ITIMER_REAL || call.as_int(0) > ITIMER_PROF) return -EINVAL;
  IntervalTimer& alarm = thread.process.timers.alarm(call.as_int(0));
  const itimerspec left = alarm.get();
  const itimerval before = {as_timeval(span_of(left.it_interval)),
                            as_timeval(span_of(left.it_value))};
  if (call.number == SYS_getitimer) return write_value(thread.tracee(), call[1], before);
  const auto given = call[1] == 0 ? itimerval{} : read_value<itimerval>(thread.tracee(), call[1]);
  if (!given) return -EFAULT;
  const auto precise = [](const timeval& time) {
    const bool is_fraction = time.tv_usec >= 0 && time.tv_usec < 1'000'000;
    return timespec{.tv_sec = time.tv_sec, .tv_nsec = is_fraction ? time.tv_usec * 1000 : -1};
  };
  const itimerspec setting = {precise(given->it_interval), precise(given->it_value)};
  if (!is_valid(setting.it_value) || !is_valid(setting.it_interval)) return -EINVAL;
  alarm.set(setting, CLOCK_MONOTONIC, false);
  return call[2] == 0 ? 0 : write_value(thread.tracee(), call[2], before);
}

// --- timer_create() ---

Outcome call_timer_create(Thread& thread, const Arguments& call) {
  constexpr std::size_t kMostTimers = 4096;
  const clockid_t clock = call.as_int(0);
  const ProcessorClock used = processor_clock(thread, clock);
  if (used ? !used() : !can_have_timers(clock)) return -EINVAL;
  std::optional<sigevent> event;
  if (call[1] != 0) {
    event = read_value<sigevent>(thread.tracee(), call[1]);
    if (!event) return -EFAULT;
    const bool has_signal = event->sigev_signo >= 1 && event->sigev_signo <= kSignals;
    if (event->sigev_notify != SIGEV_NONE && !has_signal) return -EINVAL;
  }
  SignalTimers& timers = thread.process.timers;
  if (timers.count() >= kMostTimers) return -EAGAIN;
  return write_value(thread.tracee(), call[2],
                     timers.create(clock, used, event ? &*event : nullptr));
}

Outcome call_on_timer(Thread& thread, const Arguments& call) {
  SignalTimers::Created* const found = thread.process.timers.find(call.as_int(0));
  if (found == nullptr) return -EINVAL;
  switch (call.number) {
    case SYS_timer_settime:
      return set_timer(thread, call, *found->timer, found->clock);
    case SYS_timer_gettime:
      return write_value(thread.tracee(), call[1], found->timer->get());
    case SYS_timer_getoverrun:
      return found->overruns;
    default:
      return thread.process.timers.remove(call.as_int(0)) ? 0 : -EINVAL;
  }
}

// --- timerfd_create() ---

class TimerFile : public Description {
 public:
  TimerFile(Kernel& kernel, clockid_t clock)
      : Description(kernel), clock_(clock), timer_(kernel, [this](std::uint64_t expirations) {
          expirations_ += expirations;
          changed(EPOLLIN);
        }) {}

  Outcome read(Thread&, std::span<char> into) override {
    if (into.size() < sizeof expirations_) return -EINVAL;
    if (expirations_ == 0) return -EAGAIN;
    std::memcpy(into.data(), &expirations_, sizeof expirations_);
    expirations_ = 0;
    return sizeof expirations_;
  }
  std::uint32_t ready() const override { return expirations_ != 0 ? std::uint32_t{EPOLLIN} : 0; }
  std::string name() const override { return "anon_inode:[timerfd]"; }

  Outcome set(Thread& thread, const Arguments& call) {
    const Outcome outcome = set_timer(thread, call, timer_, clock_);
    if (outcome == 0) expirations_ = 0;
    return outcome;
  }
  itimerspec get() const { return timer_.get(); }

 private:
  const clockid_t clock_;
  std::uint64_t expirations_ = 0;
  IntervalTimer timer_;
};

Outcome call_timerfd_create(Thread& thread, const Arguments& call) {
  const int flags = call.as_int(1);
  if (!can_have_timers(call.as_int(0)) || (flags & ~(TFD_NONBLOCK | TFD_CLOEXEC)) != 0)
    return -EINVAL;
  return thread.process.descriptors.open_new(
      std::make_shared<TimerFile>(thread.kernel, call.as_int(0)), flags);
}

Outcome call_on_timerfd(Thread& thread, const Arguments& call) {
  const DescriptorTable& descriptors = thread.process.descriptors;
  const auto file = descriptors.find_as<TimerFile>(call.as_int(0));
  if (!file) return descriptors.find(call.as_int(0)) ? -EINVAL : -EBADF;
  return call.number == SYS_timerfd_settime ? file->set(thread, call)
                                            : write_value(thread.tracee(), call[1], file->get());
}

}  // namespace

Calls timer_calls() {
  static constexpr NumberedCall kCalls[] = {
      {SYS_alarm, call_alarm},
      {SYS_getitimer, call_itimer},
      {SYS_setitimer, call_itimer},
      {SYS_timer_create, call_timer_create},
      {SYS_timer_settime, call_on_timer},
      {SYS_timer_gettime, call_on_timer},
      {SYS_timer_getoverrun, call_on_timer},
      {SYS_timer_delete, call_on_timer},
      {SYS_timerfd_create, call_timerfd_create},
      {SYS_timerfd_settime, call_on_timerfd, Support::partial,
       "Setting the clock cancels nothing."},
      {SYS_timerfd_gettime, call_on_timerfd},
  };
  return kCalls;
}

CallLists time_calls() {
  static const Calls lists[] = {clock_calls(), timer_calls()};
  return lists;
}

}  // namespace keelson::packaged
