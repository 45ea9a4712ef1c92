// StormRecipe: ClusterOptions that were checked, with their names and lines resolved.
#pragma once

#include <map>
#include <memory>
#include <set>
#include <vector>

#include "scenarios/base/faults/fault_script.h"
#include "scenarios/node/storms/parts/draft.h"
#include "scenarios/node/storms/user/cluster_options.h"

namespace keelson::scenarios {

struct StormRecipe {
  // Errors: invalid_argument, if no seed could run these options.
  static Result<StormRecipe> from(const ClusterOptions& options);

  // Returns the election timeout that the options fix, or else a short one.
  Duration election_timeout() const;
  // Sets all but the plan.
  void apply_to(StormDraft& draft) const;
  // True if a random fault may be of this kind.
  bool draws(FaultKind kind, std::size_t nodes) const;
  // `fair` has the faults that the cluster of this run must survive.
  FaultPlan draw_plan(sim::Choices& choices, std::size_t nodes, FaultProfile fair) const;

  ClusterOptions options;  // Their span reaches to the end of the script.
  PartWishes parts = {};
  std::set<std::string_view> wanted_faults = {};
  std::set<std::string_view> unwanted_faults = {};
  std::vector<programs::ScriptStep> script = {};
};

// Reads a line of a script, and checks that it suits the cluster. Errors: invalid_argument.
Result<programs::ScriptStep> step_for_cluster(const std::string& line,
                                              const std::vector<programs::ScriptStep>& earlier,
                                              const Cluster& cluster);

// ChosenFaults: strikes the lines of a script and those of a test, and counts whether each fault
// that the scenario names has struck.
class ChosenFaults {
 public:
  // `fair` has the faults that this cluster must survive. The references outlive this object.
  ChosenFaults(Storm& storm, const StormRecipe& recipe, const FaultProfile& fair);
  ~ChosenFaults();

  void start();
  // Returns false if the storm is calm or over, or if the fault is not fair.
  bool strike(const std::string& fault);
  // The storm must not end before this is true.
  bool are_over() const;
  void count_evidence() const;

 private:
  class Runner;

  void watch_roles();
  std::vector<std::size_t> nodes_named(const std::string& word) const;

  Storm& storm_;
  sim::World& world_ = storm_.context().world;
  const StormRecipe& recipe_;
  const FaultProfile& fair_;
  std::unique_ptr<Runner> script_;
  std::map<std::string, std::uint64_t, std::less<>> struck_;  // By the fault of each line so far.
  sim::TrueTime last_strike_;
  sim::TrueTime end_;
  std::optional<std::size_t> leader_;
  std::optional<std::size_t> former_leader_;
  std::optional<std::size_t> last_started_;
  std::map<std::size_t, std::uint64_t> starts_;  // By node.
};

}  // namespace keelson::scenarios
