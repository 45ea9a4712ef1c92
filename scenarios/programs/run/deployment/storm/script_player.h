// ScriptPlayer: runs the script of a scenario file, with its roles, operator and aimed faults.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <vector>

#include "scenarios/base/faults/script_runner.h"
#include "scenarios/programs/run/deployment/roles.h"
#include "scenarios/programs/run/deployment/storm/aimed_faults.h"
#include "scenarios/programs/run/deployment/storm/aimed_resets.h"
#include "scenarios/programs/run/deployment/storm/operator_faults.h"

namespace keelson::programs {

class ScriptPlayer : public ScriptRunner {
 public:
  // The references outlive the player.
  struct Means {
    const Roles& roles;
    const scenarios::FaultProfile& profile;
    scenarios::Nemesis& nemesis;
    OperatorFaults& operator_faults;
    AimedFaults& aimed_faults;
    AimedResets* aimed_resets = nullptr;
  };

  // Create it when the storm begins. The world does not run after it is gone.
  ScriptPlayer(Deployment& deployment, Means means);

 private:
  Nodes nodes_named(const std::string& word) const override;
  void strike(const scenarios::FaultAction& action) override;
  void play_aimed() override;
  bool play_by_operator(std::optional<std::size_t> node) override;
  Nodes followers() const;

  const Means means_;
};

}  // namespace keelson::programs
