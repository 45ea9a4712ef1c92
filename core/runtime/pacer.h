// Pacer: cuts long work into slices, so that timers and messages get a turn in between.
//
// A fiber that never waits holds the thread, and so does a crowd of fibers that each do a little.
// Time stands still within a turn of the loop. So a slice that ends at the instant at which it
// began has had no turn within it, and only then does the fiber pause. Light work never pauses.
#pragma once

#include <cstddef>
#include <functional>
#include <utility>

#include "core/runtime/scheduler.h"

namespace keelson {

class Pacer {
 public:
  // A step is the work for one small row, or for this many bytes.
  static constexpr std::size_t kStepBytes = 1024;

  // `on_step` lets a simulation watch the work. REQUIRES: slice_steps > 0.
  Pacer(Scheduler& scheduler, std::size_t slice_steps, std::function<void()> on_step = {})
      : scheduler_(scheduler), slice_steps_(slice_steps), on_step_(std::move(on_step)) {}

  // Comes before each step, and may suspend until the next turn. A turn has at most one slice for
  // each fiber that can be in here at a time, and one more. So a crowd must queue at a lock.
  void yield_if_due() {
    if (steps_ >= slice_steps_) [[unlikely]] {
      end_slice();
    }
    ++steps_;
    if (on_step_) on_step_();
  }

  // Counts bytes that a step has handled. Never suspends.
  void add_bytes(std::size_t bytes) { steps_ += bytes / kStepBytes; }

 private:
  void end_slice();

  Scheduler& scheduler_;
  const std::size_t slice_steps_;
  const std::function<void()> on_step_;
  std::size_t steps_ = 0;
  Instant slice_began_ = scheduler_.clock().now();
};

}  // namespace keelson
