// JobHolds: stops the batches of background jobs in a calm run, so that the client acts between a
// job's read and its write. README.md says what must hold then.
#pragma once

#include <cstddef>
#include <cstdint>

#include "core/kv/store.h"
#include "core/runtime/scheduler.h"
#include "sim/choices.h"
#include "sim/world.h"

namespace keelson::scenarios::requests {

class JobHolds {
 public:
  enum class Mode : std::uint8_t {
    some,  // The client waits for no job, so it must not notice that a batch is late.
    none,  // It waits for the jobs.
    all,   // Each batch that it could notice waits for the end of this mode.
  };

  explicit JobHolds(sim::World& world) : world_(world) {}

  // May suspend the calling fiber of the node with this number, whose scheduler this is.
  void maybe_hold(std::size_t node, Scheduler& scheduler, const kv::Batch& batch);

  Mode mode() const { return mode_; }
  void set_mode(Mode mode) {
    mode_ = mode;
    holder_ = 0;
  }
  // Returns the number of the node at which the mode `all` holds a batch, or 0.
  std::size_t holder() const { return holder_; }

 private:
  sim::World& world_;
  sim::ChoiceStream& chance_ = world_.choices().stream("requests/job holds");
  Mode mode_ = Mode::some;
  std::size_t holder_ = 0;
};

}  // namespace keelson::scenarios::requests
