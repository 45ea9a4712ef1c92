// Calibrator: looks at a system in a few runs before its first seed. They depend only on the
// scenario, so each worker learns the same, and a seed still means one run. They may do what the
// file does not allow, so most of their failures are excused as trials.
#pragma once

#include <functional>
#include <optional>

#include "scenarios/base/controls.h"
#include "scenarios/programs/description/storm_fit.h"
#include "scenarios/programs/run/deployment/prepared.h"

namespace keelson::programs {

class Calibrator {
 public:
  using Run = scenarios::ControlledRun::Run;

  // The arguments outlive this object.
  Calibrator(const System& system, PreparedDisks& disks) : system_(system), disks_(disks) {}

  // As ControlledRun::calibrate. While it is at work, the scenario's function must call take_run().
  void calibrate(const Run& run);
  bool is_at_work() const { return experiment_ != nullptr; }
  void take_run(scenarios::RunContext& context) const { experiment_(context); }

  const Calibration& calibration() const { return calibration_; }
  // Warns of the findings that make the test weaker.
  void add_warnings(scenarios::Report& report) const;

 private:
  using Experiment = std::function<void(scenarios::RunContext& context)>;

  void learn_http_habits(const Run& run);
  System calm_system(std::size_t value_bytes) const;
  std::optional<scenarios::Failure> carry_out(const Run& run, Experiment experiment);

  const System& system_;
  PreparedDisks& disks_;
  Calibration calibration_;
  bool is_done_ = false;
  Experiment experiment_;
};

}  // namespace keelson::programs
