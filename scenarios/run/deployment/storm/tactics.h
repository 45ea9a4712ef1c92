// Tactics: how one seed goes about its storm. Each tactic finds some bugs and hides others, so each
// is on in a share of the seeds. Each has its own stream, whose 0 is the default below.
#pragma once

#include <cstdint>

#include "scenarios/system/system.h"
#include "sim/choices.h"

namespace keelson::programs {

struct Tactics {
  bool prefers_roles = false;  // Faults prefer the leader and the like (targeting.h).
  // How many of a million faults another one follows (follow_ups.h).
  std::uint32_t follow_ups_per_million = 0;
  bool reorders_connections = false;  // After a pause or a cut (hearing_order.h).
  bool aims_at_calls = false;         // System::occasional_faults strike.
  bool parks_briefly = false;         // Instead, threads stop often and for a moment.
  bool skips_preemption = false;      // Single steps take much real time.
  Duration shortest_sleep = {};       // So do threads that poll.
  Duration shortest_calm_sleep = {};  // The same before and after the storm.
  bool aims_at_requests = false;      // Single requests and replies are lost (aimed_resets.h).
  Duration rolling_period = {};  // If not 0, machines are cut off in turn (rolling_isolation.h).
  bool slows_places = false;     // Preemption is by slow_places.h, and not by single steps.
  bool pauses_after_broadcasts = false;  // See hearing_order.h.
  bool aims_at_quorums = false;          // The forced failovers are those of quorum_rounds.h.
  bool drives_workloads = false;         // Users' workloads take part in bursts and in the tour.
};

Tactics draw_tactics(sim::Choices& choices, const System& system);

}  // namespace keelson::programs
