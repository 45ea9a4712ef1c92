// When this process must be done: at the limit of --time, or as soon as it is told to stop.
// WorkerPool cuts off all runs then, so no part of the engine can overrun it.
#pragma once

#include <chrono>
#include <csignal>
#include <cstdint>
#include <optional>

namespace keelson::simulate {

// It can be multiplied by a percentage.
inline constexpr std::int64_t kNoTimeLimit = INT64_MAX / 1000;

// Limits the real time while it exists. An inner limit never outlasts an outer one.
class TimeLimit {
 public:
  explicit TimeLimit(std::int64_t ms);
  ~TimeLimit();
  TimeLimit(const TimeLimit&) = delete;
  TimeLimit& operator=(const TimeLimit&) = delete;

 private:
  const std::optional<std::chrono::steady_clock::time_point> outer_end_;
};

std::int64_t time_left_ms();
inline bool is_time_up() {
  return time_left_ms() == 0;
}

// From now on, SIGINT and SIGTERM use up all time.
void catch_stop_signals();
bool was_told_to_stop();
// Catches them like that while it exists, for a process that has other uses. Then `caught` gets the
// signal or 0, and time and signals are as they were.
class CaughtStopSignals {
 public:
  explicit CaughtStopSignals(int& caught);
  ~CaughtStopSignals();
  CaughtStopSignals(const CaughtStopSignals&) = delete;
  CaughtStopSignals& operator=(const CaughtStopSignals&) = delete;

 private:
  int& caught_;
  struct sigaction on_interrupt_ = {};
  struct sigaction on_termination_ = {};
};
// Ends the process by this signal, as shells and schedulers expect.
[[noreturn]] void die_of(int signal);
// After such a signal, it dies of that signal. Otherwise it returns `exit_code`.
int exit_code_unless_stopped(int exit_code);

}  // namespace keelson::simulate
