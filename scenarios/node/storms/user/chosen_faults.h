// ChosenFaults: strikes the lines of a script, those of a test, and the verbs of ClusterScript. It
// counts whether each fault that the scenario names has struck.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "scenarios/base/faults/fault_script.h"
#include "scenarios/node/storms/storm.h"
#include "scenarios/node/storms/user/storm_recipe.h"

namespace keelson::scenarios {

class UserMachine;
struct ClientGround;

class ChosenFaults {
 public:
  // `fair` has the faults that this cluster must survive. The references outlive this object.
  ChosenFaults(Storm& storm, const StormRecipe& recipe, const FaultProfile& fair,
               const ClientGround& clients);
  // This one is for Keelson's own scripts, which know what their cluster must survive.
  explicit ChosenFaults(Storm& storm);
  ~ChosenFaults();

  void start();
  // Returns false if the storm is calm or over, or if the fault is not fair.
  bool strike(const std::string& fault);
  // Strikes the line that a verb stands for. With `until`, the fault lasts until the result is
  // called. A line that does not suit the cluster ends the run as a misuse.
  std::function<void()> strike_verb(const programs::ScriptStep& step,
                                    const std::optional<std::string>& until);
  // Ends the present faults of nodes and clients, and waits until the nodes run. Later faults
  // strike as if it had not been called.
  void calm_down();
  // While a script with verbs runs, strike() also works beyond the storm's length.
  void set_script_running(bool is_running) { is_script_running_ = is_running; }
  // The storm must not end before this is true.
  bool are_over() const;
  void count_evidence() const;

 private:
  class Runner;
  class VerbRunner;

  bool is_fair(FaultKind kind) const;
  Result<void> check_verb(programs::ScriptStep step, bool has_no_length) const;
  void watch_roles();
  // The test's machines have the positions after those of the nodes.
  std::vector<std::size_t> nodes_named(const std::string& word) const;
  // Returns null if the fault strikes nodes.
  UserMachine* client_among(const std::vector<std::size_t>& targets) const;
  std::vector<std::string> names_of_clients() const;

  Storm& storm_;
  sim::World& world_ = storm_.context().world;
  const StormRecipe& recipe_;
  const FaultProfile& fair_;
  const ClientGround& clients_;
  std::unique_ptr<Runner> script_;
  bool is_script_running_ = false;
  bool may_drop_verbs_;  // Keelson's own scripts do, and so do stored runs up to 0.11.0.
  // By fault, and then by its targets: true if such a verb has struck once.
  std::map<std::string, std::map<std::string, bool>, std::less<>> have_verbs_struck_;
  std::map<std::string, std::uint64_t, std::less<>> struck_;  // By the fault of each line so far.
  sim::TrueTime last_strike_;
  sim::TrueTime end_;
  sim::TrueTime thaws_at_;  // A frozen clock outlasts a calm.
  std::optional<std::size_t> leader_;
  std::optional<std::size_t> former_leader_;
  std::optional<std::size_t> last_started_;
  std::map<std::size_t, std::uint64_t> starts_;  // By node.
};

}  // namespace keelson::scenarios
