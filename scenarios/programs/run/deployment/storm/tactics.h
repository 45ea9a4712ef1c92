// Tactics: how one seed goes about its storm. Each tactic finds some bugs and hides others, so each
// is on in a share of the seeds. Each has its own stream, whose 0 is the default below.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <vector>

#include "scenarios/base/faults/fault_plan.h"
#include "scenarios/base/faults/nemesis.h"
#include "scenarios/programs/description/run_settings.h"
#include "scenarios/programs/description/system.h"
#include "scenarios/programs/run/deployment/roles.h"
#include "sim/choices.h"

namespace keelson::programs {

struct Tactics {
  bool prefers_roles = false;  // Faults prefer the leader and the like (Targeting).
  // How many of a million faults another one follows (FollowUps).
  std::uint32_t follow_ups_per_million = 0;
  bool reorders_connections = false;  // After a pause or a cut (hearing_order.h).
  bool aims_at_calls = false;         // System::occasional_faults strike.
  bool parks_briefly = false;         // Instead, threads stop often and for a moment.
  bool skips_preemption = false;      // Single steps take much real time.
  Duration shortest_sleep = {};       // So do threads that poll.
  Duration shortest_calm_sleep = {};  // The same before and after the storm.
  bool aims_at_requests = false;      // Single requests and replies are lost (aimed_resets.h).
  Duration rolling_period = {};       // If not 0, machines are cut off in turn (RollingIsolation).
  bool slows_places = false;          // Preemption is by slow_places.h, and not by single steps.
  bool pauses_after_broadcasts = false;  // See hearing_order.h.
  bool aims_at_quorums = false;          // The forced failovers are those of quorum_rounds.h.
  bool drives_workloads = false;         // Users' workloads take part in bursts and in the tour.
};

Tactics draw_tactics(sim::Choices& choices, const System& system, const RunSettings& settings);

// RollingIsolation: cuts off one machine after another, without a gap. A deposed leader then
// returns just when its successor disappears, so an election must choose between logs that differ.
// Independent faults seldom end and begin at the same moment.
class RollingIsolation {
 public:
  // The arguments outlive this object, and the world does not run after it is gone.
  RollingIsolation(sim::World& world, scenarios::Nemesis& nemesis, const Roles& roles)
      : world_(world), nemesis_(nemesis), roles_(roles) {}

  // Each turn takes `period`. It does nothing if that is 0, or if one machine is no minority.
  void start(Duration period);

 private:
  void take_turn(std::int64_t turn);

  sim::World& world_;
  scenarios::Nemesis& nemesis_;
  const Roles& roles_;
  Duration period_ = {};
  std::optional<std::size_t> last_;
};

// FollowUps: faults that strike while the last one lasts, or while the system recovers from it. The
// code that runs then is the least tested, and independent faults seldom meet it.
//
// Time is cut into short slots with a stream each. The last fault only sets the probability of a
// slot, so shrinking can remove that fault and keep the one that followed it.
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

// Targeting: moves a drawn fault to the machine where it is likely to matter most: the leader, the
// former leader, one that has just started, or the one that the last fault struck.
//
// Roles only set the probabilities. The choice names the machine itself, so a replay strikes the
// same one, also when shrinking has removed the faults that gave it its role.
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
