// Tested by tests/tools/test_time_limit.py.
#include "tools/simulate/workers/time_limit.h"

#include <algorithm>
#include <csignal>
#include <cstdio>

namespace keelson::simulate {

namespace {

std::optional<std::chrono::steady_clock::time_point> end_of_time;
volatile std::sig_atomic_t stop_signal = 0;

}  // namespace

TimeLimit::TimeLimit(std::int64_t ms) : outer_end_(end_of_time) {
  constexpr std::chrono::years kLongest(100);
  const std::chrono::milliseconds span(ms);
  if (ms < time_left_ms() && span < kLongest) end_of_time = std::chrono::steady_clock::now() + span;
}

TimeLimit::~TimeLimit() {
  end_of_time = outer_end_;
}

std::int64_t time_left_ms() {
  if (was_told_to_stop()) return 0;
  if (!end_of_time) return kNoTimeLimit;
  const auto left = *end_of_time - std::chrono::steady_clock::now();
  return std::max<std::int64_t>(0, left / std::chrono::milliseconds(1));
}

void catch_stop_signals() {
  for (const int each : {SIGINT, SIGTERM})
    std::signal(each, [](int number) { stop_signal = number; });
}

bool was_told_to_stop() {
  return stop_signal != 0;
}

int exit_code_unless_stopped(int exit_code) {
  if (!was_told_to_stop()) return exit_code;
  std::fflush(nullptr);
  std::signal(stop_signal, SIG_DFL);
  std::raise(stop_signal);
  return 128 + stop_signal;  // Process 1 of a container survives its own signal.
}

}  // namespace keelson::simulate
