// Fits a run to what calibration has learnt about the system, and varies it by seed.
//
// Each finding enters the run as a choice, whose 0 means that nothing is known. So a .repro file
// needs no calibration, and keeps its times when an edit makes the system faster or slower.
#pragma once

#include <chrono>
#include <optional>
#include <string>
#include <vector>

#include "scenarios/base/dealer.h"
#include "scenarios/programs/description/run_settings.h"
#include "scenarios/programs/description/system.h"
#include "sim/choices.h"

namespace keelson::programs {

// Calibration waits this long for a failover, and for a recovery.
inline constexpr Duration kLongestCalibratedWait = std::chrono::seconds(90);

struct Calibration {
  Duration failover = {};  // These two are as in StormFit.
  Duration recovery = {};
  // The clients stop for as long as one of these machines is down.
  std::vector<std::string> vital_machines = {};
  bool has_crashed = false;  // A server did so after a restart, so the times are incomplete.
  // These two are about servers that speak plain HTTP.
  bool followers_refuse = false;
  bool keeps_only_numbers = false;
};

// True if a run can tell when the system serves, by acknowledged writes or by [leader].
bool shows_service(const System& system);
// True if, besides, faults may strike several servers.
bool may_fail_over(const System& system);
// True if the file leaves the lengths of its faults open.
bool has_open_times(const System& system);
// Returns an allowed fault that takes a server away, and one that restarts it if possible.
std::optional<scenarios::FaultKind> fault_that_removes(const System& system);
// Returns the measured time of a failover, or else what the longest fault suggests.
Duration expected_failover(const System& system, const StormFit& fit);
// Returns what a slow system gets on top of `answer_within`.
Duration allowance_for_recovery(const System& system, const StormFit& fit);

// The seeds take turns with the kinds of storm that the system allows. The deck is empty if it
// allows only random faults.
scenarios::Deck deck_of_storms(const System& system);
// Returns true if the run's forced failovers are to aim at the smallest quorum.
bool draw_aim_at_quorums(const System& system, const StormFit& fit, sim::Choices& choices);

// Call it before the run begins. It also scales the times of `system`, and fits its clients.
StormFit fit_run(System& system, const ControlOfRun& control, const Calibration& calibration,
                 sim::Choices& choices);

}  // namespace keelson::programs
