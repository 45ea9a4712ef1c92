// Targeting: moves a drawn fault to the machine where it is likely to matter most: the leader, the
// former leader, one that has just started, or the one that the last fault struck.
//
// Roles only set the probabilities. The choice names the machine itself, so a replay strikes the
// same one, also when shrinking has removed the faults that gave it its role.
#pragma once

#include <cstdint>
#include <optional>

#include "scenarios/faults/fault_plan.h"
#include "scenarios/run/deployment/roles.h"

namespace keelson::programs {

class Targeting {
 public:
  // The weights of the machine that was drawn already, and of each role.
  struct Preference {
    std::uint32_t drawn = 0;
    std::uint32_t leader = 0;
    std::uint32_t former_leader = 0;
    std::uint32_t recovering = 0;
    std::uint32_t last_struck = 0;
  };
  static constexpr Preference kNoRole = {1000, 0, 0, 0, 0};
  static constexpr Preference kAnyRole = {35, 35, 10, 10, 10};
  static constexpr Preference kFollowUp = {10, 30, 10, 15, 35};

  // `roles` outlives this object.
  explicit Targeting(const Roles& roles) : roles_(roles) {}

  // Call it for each fault that begins.
  void note(const scenarios::FaultAction& action);
  // Draws one choice, whose 0 leaves the action as it is.
  scenarios::FaultAction aimed(scenarios::FaultAction action, const Preference& preference,
                               sim::ChoiceStream& stream) const;

 private:
  const Roles& roles_;
  std::optional<std::size_t> last_struck_;
};

}  // namespace keelson::programs
