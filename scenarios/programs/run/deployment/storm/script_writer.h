// ScriptWriter: writes the faults of a run down as a script (scenarios/base/faults/fault_script.h).
// It names replicas by their roles, since another seed or build may elect another leader.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "scenarios/base/failure.h"
#include "scenarios/base/faults/fault_script.h"
#include "scenarios/programs/run/deployment/roles.h"

namespace keelson::programs {

class ScriptWriter {
 public:
  using OnStep = std::function<void(const ScriptStep&)>;

  // Create it when the storm begins. The references outlive this object. `on_step` gets each step
  // with the names of its machines.
  ScriptWriter(const sim::World& world, const Roles& roles, OnStep on_step = {})
      : world_(world), roles_(roles), on_step_(std::move(on_step)), last_at_(world.now()) {}

  // The fault begins now. `step` has the names of its machines, and no time. For an aimed fault,
  // `last_visit` is the time of the call before at the same site.
  void add(ScriptStep step, sim::TrueTime last_visit = {});
  // The same, unless the action only carries out the step before.
  void add(const scenarios::FaultAction& action);

  // Corrects the line at this position, whose fault has just ended.
  void set_length(std::size_t line, Duration length);

  const std::vector<std::string>& lines() const { return lines_; }
  // Returns the fault of each line, with its first machine.
  const std::vector<scenarios::NeededFault>& faults() const { return faults_; }

 private:
  std::string word_for(const std::string& machine) const;

  const sim::World& world_;
  const Roles& roles_;
  const OnStep on_step_;
  std::vector<std::string> lines_;
  std::vector<scenarios::NeededFault> faults_;  // By line.
  sim::TrueTime last_at_;
  bool awaits_action_ = false;
};

}  // namespace keelson::programs
