// Controls test the test. A control is a run in which the simulator breaks the system on purpose.
// If that run passes, the scenario has a blind spot.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "scenarios/base/run.h"
#include "scenarios/base/scenario.h"

namespace keelson::scenarios {

class Recorder;

// Returns the first choice of a stream that no seed draws. It is 0 unless the caller has fixed it.
// That of StreamKind::control is the position of the control, counted from 1.
inline std::uint64_t given_choice(sim::Choices& choices, std::string_view stream,
                                  std::uint64_t bound) {
  return choices.fixed_count() == 0 ? 0 : choices.stream(stream).rarely(1, bound);
}

// A run counts this when its control strikes.
inline constexpr const char* kControlStruck = "controls that struck";
// It counts one of these if a write was acknowledged while the disks refused all.
inline constexpr const char* kIgnoredDiskError = "writes acknowledged despite a disk error";
inline constexpr const char* kWriteWithoutDisk = "writes acknowledged without use of a disk";
// Any control's run counts the writes that were sent after it struck, and were acknowledged.
inline constexpr const char* kWriteAfterControl = "writes acknowledged after a control struck";
// It counts this if a service has exited or crashed since then.
inline constexpr const char* kExitAfterControl = "exits after a control struck";
// Only a system that may fail over has this count.
inline constexpr const char* kFailovers = "failovers";

struct Control {
  std::string name;          // A scenario file uses it: "lost_data".
  std::string damage;        // A clause that can follow "if": "all data were lost".
  std::string advice;        // It says what to add to a scenario that is blind to it.
  bool restarts = false;     // It tests nothing unless the servers come back.
  std::string machine = {};  // Empty: it strikes all servers.
  std::string excuse = {};   // If set, the blind spot is intended for this reason.
};

// A scenario with controls has this as its `run`.
struct ControlledRun {
  std::function<void(RunContext& context)> run;
  std::vector<Control> controls;
  // Makes the calibration runs, unless that is done. Call it before a run that draws from a seed.
  using Run = std::function<RunResult(sim::Choices& choices)>;
  std::function<void(const Run& run)> calibrate = {};
  std::shared_ptr<Recorder> recorder = {};

  void operator()(RunContext& context) const { run(context); }
};

inline std::vector<Control> controls_of(const Scenario& scenario) {
  const auto* const controlled = scenario.run.target<ControlledRun>();
  return controlled == nullptr ? std::vector<Control>() : controlled->controls;
}

}  // namespace keelson::scenarios
