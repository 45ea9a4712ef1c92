// The timers of programs. SignalTimers are those of a process that send it signals.
#pragma once

#include <array>
#include <csignal>
#include <cstdint>
#include <ctime>
#include <functional>
#include <map>
#include <memory>

#include "core/runtime/task_group.h"
#include "sim/kernel/core/clocks.h"

namespace keelson::packaged {

class Kernel;

// IntervalTimer: expires at a time, and then at intervals. All timers of programs are built on it.
class IntervalTimer {
 public:
  // `on_expiry` gets the number of expirations since its last call. It does not suspend.
  // With `used`, the timer counts that processor time, whatever clock set() names.
  IntervalTimer(Kernel& kernel, std::function<void(std::uint64_t)> on_expiry,
                ProcessorClock used = nullptr);

  // Replaces the setting; a value of 0 stops the timer. An absolute value is a time of `clock`.
  // REQUIRES: both times are valid.
  void set(const itimerspec& setting, clockid_t clock, bool is_absolute);
  // Returns the time that is left, and the interval.
  itimerspec get() const;

 private:
  Duration now() const;
  void run();

  Kernel& kernel_;
  const std::function<void(std::uint64_t)> on_expiry_;
  const ProcessorClock used_;
  bool is_set_ = false;
  clockid_t clock_ = CLOCK_MONOTONIC;
  Duration next_{0};  // Since the origin of that clock.
  Duration interval_{0};
  TaskGroup fibers_;
};

class Process;

class SignalTimers {
 public:
  // What timer_create() makes.
  struct Created {
    clockid_t clock = CLOCK_MONOTONIC;
    int overruns = 0;
    std::unique_ptr<IntervalTimer> timer = {};
  };

  explicit SignalTimers(Process& process) : process_(process) {}

  // A timer of setitimer(). alarm() sets that of ITIMER_REAL.
  IntervalTimer& alarm(int which);
  // Returns the new timer's id. Without an event, the timer sends SIGALRM with its id.
  int create(clockid_t clock, ProcessorClock used, const sigevent* event);
  // Null: there is none.
  Created* find(int id);
  bool remove(int id) { return created_.erase(id) == 1; }
  std::size_t count() const { return created_.size(); }

  // Follows the process's RLIMIT_CPU: SIGXCPU each second from the soft limit on, and SIGKILL at
  // the hard one.
  void limit_processor_time();

  void on_exec() { created_.clear(); }
  void clear();

 private:
  void send(int id, const sigevent& event, std::uint64_t expirations);

  Process& process_;
  std::array<std::unique_ptr<IntervalTimer>, 3> alarms_;
  std::unique_ptr<IntervalTimer> limit_;
  std::map<int, Created> created_;
  int next_id_ = 0;
};

}  // namespace keelson::packaged
