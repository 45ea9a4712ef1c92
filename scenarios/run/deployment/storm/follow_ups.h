// FollowUps: faults that strike while the last one lasts, or while the system recovers from it. The
// code that runs then is the least tested, and independent faults seldom meet it.
//
// Time is cut into short slots with a stream each. The last fault only sets the probability of a
// slot, so shrinking can remove that fault and keep the one that followed it.
#pragma once

#include <cstdint>
#include <functional>
#include <vector>

#include "scenarios/faults/nemesis.h"

namespace keelson::programs {

class FollowUps {
 public:
  // Draws the rest of a fault of this kind, and begins it.
  using Strike = std::function<void(scenarios::FaultKind kind, sim::ChoiceStream& stream)>;

  // The references outlive this object, and the world does not run after it is gone.
  FollowUps(sim::World& world, const scenarios::Nemesis& nemesis,
            const scenarios::FaultProfile& profile, Strike strike);

  // From now on, about `per_million` of all faults are followed by another.
  void start(std::uint32_t per_million);
  // Call it for each fault that begins.
  void note(const scenarios::FaultAction& action);

 private:
  void draw_slot(std::int64_t slot);
  std::uint32_t chance_per_million() const;
  std::vector<std::uint32_t> weights_of_kinds() const;

  sim::World& world_;
  const scenarios::Nemesis& nemesis_;
  const scenarios::FaultProfile& profile_;
  const Strike strike_;
  const Duration slot_;
  const Duration recovery_;
  std::uint32_t per_million_ = 0;
  // These describe the last fault.
  scenarios::FaultKind kind_ = scenarios::FaultKind::crash;
  Duration length_ = {};
  sim::TrueTime ends_;
  sim::TrueTime recovered_;
};

}  // namespace keelson::programs
