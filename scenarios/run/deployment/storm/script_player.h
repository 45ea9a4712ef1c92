// ScriptPlayer: carries out the script of a system (scenarios/faults/fault_script.h), line by line.
//
// The seed draws what a line leaves open, and moves half of the lines by up to a tenth of the time
// before them. Many seeds thus search the surroundings of one failure.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <vector>

#include "scenarios/run/deployment/roles.h"
#include "scenarios/run/deployment/storm/aimed_faults.h"
#include "scenarios/run/deployment/storm/aimed_resets.h"
#include "scenarios/run/deployment/storm/operator_faults.h"

namespace keelson::programs {

class ScriptPlayer {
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

  void start() { schedule_next(); }
  // Call it when the storm is over. It warns if a line has not struck.
  void finish();

 private:
  using Nodes = std::vector<std::size_t>;

  const ScriptStep& step() const { return script_[struck_.size()]; }
  sim::ChoiceStream& stream();
  void schedule_next();
  void play();
  void play_aimed();
  void play_on_nemesis(scenarios::FaultKind kind, const Nodes& nodes);
  void advance(std::optional<std::size_t> struck);
  Nodes draw_nodes();
  // Returns the machines that the word can mean now. It is empty if no machine has the role.
  Nodes nodes_meant_by(const std::string& word) const;
  Nodes followers() const;
  void warn(const std::string& what);

  scenarios::RunContext& context_;
  const std::vector<ScriptStep>& script_;
  const Means means_;
  const sim::TrueTime began_;
  std::vector<std::optional<std::size_t>> struck_;  // The first machine of each line so far.
};

}  // namespace keelson::programs
