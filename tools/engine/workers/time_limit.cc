// Tested by tests/tools/test_time_limit.py.
#include "tools/engine/workers/time_limit.h"

#include <algorithm>
#include <csignal>
#include <cstdlib>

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

CaughtStopSignals::CaughtStopSignals(int& caught) : caught_(caught) {
  sigaction(SIGINT, nullptr, &on_interrupt_);
  sigaction(SIGTERM, nullptr, &on_termination_);
  catch_stop_signals();
}

CaughtStopSignals::~CaughtStopSignals() {
  sigaction(SIGINT, &on_interrupt_, nullptr);
  sigaction(SIGTERM, &on_termination_, nullptr);
  caught_ = stop_signal;
  stop_signal = 0;
}

void die_of(int signal) {
  std::fflush(nullptr);
  std::signal(signal, SIG_DFL);
  std::raise(signal);
  std::_Exit(128 + signal);  // Process 1 of a container survives its own signal.
}

int exit_code_unless_stopped(int exit_code) {
  if (was_told_to_stop()) die_of(stop_signal);
  return exit_code;
}

}  // namespace keelson::simulate
