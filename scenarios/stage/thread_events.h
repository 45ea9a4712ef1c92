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

// A thread stood at one place while another went on.
struct Race {
  std::uint32_t machine = 0;  // It is Machine::index().
  ThreadAtLine stood;
  sim::Duration length = {};
  std::optional<ThreadAtLine> ran = {};
  std::uint64_t stops = 1;  // Threads stood there this often in the run.

  std::string sentence() const {
    const std::string first = "thread " + std::to_string(stood.thread) + " stood at " + stood.place;
    if (!ran) return first;
    const bool is_same = ran->thread == stood.thread;
    return first + " while " + (is_same ? "it" : "thread " + std::to_string(ran->thread)) +
           " ran " + ran->place;
  }
};

// It ends a failed run in which threads stood at places. Only a run with few of them has races.
struct RacesEvent {
  std::vector<Race> races;
};
inline std::string sentence_of(const RacesEvent&) {
  return "threads stood at slow places";
}

// The run is about to end because of a hang. All threads are still where they hang.
struct HangEvent {};
inline std::string sentence_of(const HangEvent&) {
  return "the threads do not get on";
}

}  // namespace keelson::scenarios
