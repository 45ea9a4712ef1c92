// The events that races and hangs leave in the trace.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "sim/true_time.h"

namespace keelson::scenarios {

struct ThreadAtLine {
  int thread = 0;
  sim::TrueTime at;
  std::string place;  // "bank.c:14".
  std::string text;   // The source line, or else its function. It may be empty.
};

// A thread was delayed at one place while another went on.
struct Race {
  std::uint32_t machine = 0;  // It is Machine::index().
  ThreadAtLine stood;
  sim::Duration length = {};
  std::optional<ThreadAtLine> ran = {};
  std::uint64_t stops = 1;     // Threads were delayed there this often in the run.
  bool shares_memory = false;  // One of the two lines writes what the other uses.

  std::string sentence() const {
    std::string first = "thread " + std::to_string(stood.thread) + " was delayed at " + stood.place;
    if (!ran) return first;
    if (!shares_memory) return first + "; a guess at the other line is " + ran->place;
    return first + " while thread " + std::to_string(ran->thread) + " used the same memory at " +
           ran->place;
  }
};

// It ends a failed run in which threads were delayed. Only a run with few of them has races.
struct RacesEvent {
  std::vector<Race> races;
};
inline std::string sentence_of(const RacesEvent&) {
  return "threads were delayed";
}

// The run is about to end because of a hang. All threads are still where they hang.
struct HangEvent {};
inline std::string sentence_of(const HangEvent&) {
  return "the threads hang";
}

}  // namespace keelson::scenarios
