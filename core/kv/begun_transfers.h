// BegunTransfers: knows which fibers work for an upload or a download that has begun.
//
// A node without a leader ends requests early, so that a balancer can try another node
// (core/coordinator/leader_patience.h). Nobody can move a transfer that has begun, so each of its
// steps waits until its own deadline.
#pragma once

#include <algorithm>
#include <vector>

#include "core/runtime/fiber.h"

namespace keelson::kv {

class BegunTransfers {
 public:
  // While this lives, the fiber that has made it works for such a transfer.
  class Step {
   public:
    // `all` outlives this object. If it is null, nothing happens.
    explicit Step(BegunTransfers* all) : all_(all) {
      if (all_ != nullptr) all_->fibers_.push_back(fiber_);
    }
    ~Step() {
      if (all_ != nullptr) all_->fibers_.erase(std::ranges::find(all_->fibers_, fiber_));
    }
    Step(const Step&) = delete;
    Step& operator=(const Step&) = delete;

   private:
    BegunTransfers* const all_;
    const Fiber* const fiber_ = Fiber::current();
  };

  bool has_running_fiber() const { return std::ranges::count(fibers_, Fiber::current()) > 0; }

 private:
  std::vector<const Fiber*> fibers_;
};

}  // namespace keelson::kv
