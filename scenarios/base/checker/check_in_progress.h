// CheckInProgress: tells the simulator's watchdog that a history is being checked.
//
// No event happens during a check, and a long history can take minutes. That is not the fault of
// the tested system, so each function that starts a check holds one of these.
#pragma once

#include <atomic>

namespace keelson::checker {

class CheckInProgress {
 public:
  CheckInProgress() { ++count_; }
  ~CheckInProgress() { --count_; }
  CheckInProgress(const CheckInProgress&) = delete;
  CheckInProgress& operator=(const CheckInProgress&) = delete;

  // A signal handler may call this.
  static bool exists() { return count_ > 0; }

 private:
  static inline std::atomic<int> count_ = 0;
};

}  // namespace keelson::checker
