// StormRecipe: ClusterOptions that were checked, with their names and lines resolved.
#pragma once

#include <set>
#include <vector>

#include "scenarios/base/faults/fault_script.h"
#include "scenarios/node/storms/parts/draft.h"
#include "scenarios/node/storms/user/cluster_options.h"

namespace keelson::scenarios {

struct StormRecipe {
  // If the storm may get clients of a test, ChosenFaults checks their names in the script later.
  // Errors: invalid_argument, if no seed could run these options.
  static Result<StormRecipe> from(const ClusterOptions& options, bool may_get_clients = false);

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

}  // namespace keelson::scenarios
