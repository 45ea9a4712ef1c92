// WrongClocks: sets right the wall clocks that the nemesis has disturbed, as NTP would.
#pragma once

#include <cstdint>
#include <vector>

#include "scenarios/base/faults/fault_plan.h"
#include "scenarios/programs/run/deployment/supervisor.h"

namespace keelson::programs {

class WrongClocks {
 public:
  // `nodes` are those of the nemesis, in its order. They outlive this object.
  WrongClocks(const std::vector<Supervisor*>& nodes, const scenarios::Conditions& conditions);

  // Call it for each fault that begins.
  void note(const scenarios::FaultAction& action);
  void undo_steps();
  // Also ends the drift and the offsets of `bad_clocks`.
  void heal();

  // A frozen clock catches up by itself, which can be after the storm.
  bool is_any_frozen() const;
  // Returns how far any clock has been ahead. What a program has dated then lies in the future
  // for that long, and the program may have to wait for it.
  Duration furthest_ahead() const;
  // Returns when the node's wall clock has last jumped, also to be set right.
  sim::TrueTime stepped_at(std::size_t node) const { return clocks_[node].stepped_at; }

 private:
  struct Disturbed {
    sim::SimClock& clock;
    sim::World& world;
    std::int64_t offset_ms = 0;
    std::int64_t steps_ms = 0;
    sim::TrueTime stepped_at = {};
  };

  std::vector<Disturbed> clocks_;
  std::int64_t furthest_ahead_ms_ = 0;
};

}  // namespace keelson::programs
