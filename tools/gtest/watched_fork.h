// Tries a fixture's code in a fork, where it may wait for ever: a fork has lost all other threads.
#pragma once

#include <csignal>
#include <functional>

namespace keelson::gtest {

// A stuck fork gets this signal, so that it can clean up. If it is stuck again, it is killed.
inline constexpr int kGiveUpSignal = SIGUSR2;

struct ForkEnding {
  bool was_stuck = false;
  int signal = 0;  // It has ended the fork, or is 0.
};

// The fork drops what `work` prints. It can be stuck only while `is_watched` returns true. It is
// then stuck if its only thread waits for another one, or after some seconds.
ForkEnding try_in_fork(const std::function<void()>& work, const std::function<bool()>& is_watched);

bool has_other_threads();
bool is_under_debugger();

}  // namespace keelson::gtest
