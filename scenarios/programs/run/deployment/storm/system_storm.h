// SystemStorm: all faults that strike a described system during one run.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "scenarios/base/faults/fault_plan.h"
#include "scenarios/base/faults/nemesis.h"
#include "scenarios/programs/description/run_settings.h"
#include "scenarios/programs/description/system.h"
#include "scenarios/programs/run/deployment/storm/aimed_faults.h"
#include "scenarios/programs/run/deployment/storm/aimed_resets.h"
#include "scenarios/programs/run/deployment/storm/fault_reach.h"
#include "scenarios/programs/run/deployment/storm/hearing_order.h"
#include "scenarios/programs/run/deployment/storm/named_faults.h"
#include "scenarios/programs/run/deployment/storm/operator_faults.h"
#include "scenarios/programs/run/deployment/storm/script_player.h"
#include "scenarios/programs/run/deployment/storm/script_writer.h"
#include "scenarios/programs/run/deployment/storm/tactics.h"
#include "scenarios/programs/run/deployment/storm/wrong_clocks.h"
#include "sim/world.h"

namespace keelson::programs {

// PowerBudget: keeps power losses within what the system tolerates. A machine counts from its loss
// until it has had a calm span, in which it can get its unsynced data back from the others.
class PowerBudget {
 public:
  // The arguments outlive this object.
  PowerBudget(sim::World& world, const System& system, const ControlOfRun& control)
      : world_(world), system_(system), control_(control) {}

  bool allows(const scenarios::FaultAction& action);
  void note_begin(const scenarios::FaultAction& action);
  void note_end();
  void note_healing();

 private:
  sim::World& world_;
  const System& system_;
  const ControlOfRun& control_;
  std::set<std::size_t> weak_;  // These nodes may still lack what they have lost.
  std::size_t faults_under_way_ = 0;
  sim::TrueTime calm_since_;
};

class SystemStorm {
 public:
  struct Targets {
    std::vector<Supervisor*> nodes;      // Faults strike these. REQUIRES: there is one.
    std::vector<sim::Machine*> clients;  // All other machines.
    // Returns how many syncs of files the node has made.
    std::function<std::uint64_t(const Supervisor& node)> syncs;
    // Fills the node's empty disk as it was before the run.
    std::function<void(const Supervisor& node)> install;
    std::shared_ptr<Roles> roles;  // For `nodes`. REQUIRES: it is not null.
    Tactics tactics = {};
  };

  // Begins the storm. `deployment` outlives this object.
  SystemStorm(Deployment& deployment, Targets targets);

  // Makes the storm go on for `span` from now. REQUIRES: its planned time is over.
  void prolong(Duration span);
  void hold(Duration span);
  // Ends the storm, and undoes all faults.
  void heal();
  // True while an operator's command runs, or a clock is still frozen.
  bool is_busy() const;
  // Returns how much longer than usual the recovery may take.
  Duration aftermath() const { return clocks_ ? clocks_->furthest_ahead() : Duration(); }
  const AimedResets& aimed_resets() const { return aimed_resets_; }
  AimedFaults& aimed_faults() { return aimed_faults_; }
  // Returns how often each fault was begun, by its name. It may have had no effect.
  scenarios::Evidence::Counts tried_faults() const;
  // Returns the faults so far as the lines of a script.
  const std::vector<std::string>& script() const { return script_writer_.lines(); }
  const std::vector<scenarios::NeededFault>& faults() const { return script_writer_.faults(); }

  // These serve those that add faults of their own.
  const scenarios::Nemesis& nemesis() const { return nemesis_; }
  bool allows(scenarios::FaultKind kind) const;
  // The length is kept within the file's bounds.
  void strike(scenarios::FaultKind kind, std::size_t node, Duration length);
  // Calls `then` at a moment that suits this fault on the node: at once, or a little later.
  void await_moment(scenarios::FaultKind kind, std::size_t node, std::function<void()> then);
  // As Nemesis::strike_until().
  std::function<void()> strike_until(scenarios::FaultKind kind, std::size_t node,
                                     const std::string& until);
  // The same for a fault that takes several nodes in an order, and perhaps an amount.
  std::function<void()> strike_in_order(scenarios::FaultKind kind, std::vector<std::size_t> nodes,
                                        const std::string& until, Duration amount = {});
  std::uint64_t syncs_of(std::size_t node) const { return targets_.syncs(*targets_.nodes[node]); }

  // True if a fault has destroyed durable data of the node. It may then need an operator.
  bool has_damaged(const Supervisor& node);
  bool explains_exit_on(const Supervisor& node) { return has_damaged(node); }
  // See Sign::disturbed. Faults up to `since` do not count.
  bool has_just_disturbed(const Supervisor& node, sim::TrueTime since) const;
  FaultReach& reach() { return reach_; }
  const OperatorFaults& operator_faults() const { return operator_faults_; }

 private:
  scenarios::NemesisTargets nemesis_targets();
  scenarios::FaultPlan draw_plan();
  scenarios::FaultAction action_on(scenarios::FaultKind kind, std::size_t node,
                                   Duration length) const;
  scenarios::FaultAction adjusted(scenarios::FaultAction action) const;
  scenarios::FaultAction aimed(const scenarios::FaultAction& action, const std::string& stream);
  bool needs_moment(scenarios::FaultKind kind) const;
  void strike_soon(scenarios::FaultAction action);
  void strike_follow_up(scenarios::FaultKind kind, sim::ChoiceStream& stream);
  void before_begin(const scenarios::FaultAction& action);
  void note_reach(const ScriptStep& step);
  bool has_slow_disk(const sim::Machine& machine) const;
  void add_named_faults();
  void strike_named(scenarios::FaultKind kind, sim::ChoiceStream& stream);
  void refill_disk(const Supervisor& node);
  std::optional<std::size_t> position_of(const Supervisor& node) const;

  const System& system_;
  const RunSettings& settings_;
  sim::World& world_;
  const sim::TrueTime began_;
  const Targets targets_;
  const scenarios::FaultBudget::Groups replica_groups_;
  const std::vector<std::size_t>
      replicated_;  // The nodes whose data has enough copies to lose one.
  const scenarios::FaultProfile profile_;
  const std::shared_ptr<Roles> roles_;
  Targeting targeting_;
  HearingOrder hearing_order_;
  ScriptWriter script_writer_;
  PowerBudget power_budget_{world_, system_, settings_.control};
  scenarios::Nemesis nemesis_;
  FaultReach reach_;
  OperatorFaults operator_faults_;
  AimedFaults aimed_faults_;
  AimedResets aimed_resets_;
  NamedFaults named_faults_;
  FollowUps follow_ups_;
  RollingIsolation rolling_isolation_{world_, nemesis_, *roles_};
  ScriptPlayer script_player_;
  sim::DiskContent before_wipe_;
  std::optional<WrongClocks> clocks_;  // Empty if clocks stay wrong.
};

}  // namespace keelson::programs
