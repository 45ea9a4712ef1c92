// AnnouncedLoss: an operator who reads the plan of a recovery, and passes it with each order until
// one is refused. The recovery must lose nothing beyond that plan, whatever has struck since. A
// forecast may be too low, but must then cost only a refusal.
#pragma once

#include <optional>
#include <set>
#include <vector>

#include "core/recovery/recovery.h"
#include "scenarios/base/scenario.h"

namespace keelson::scenarios {

class AnnouncedLoss {
 public:
  // `context` outlives this object.
  explicit AnnouncedLoss(RunContext& context) : context_(context) {}

  // Returns nothing while a node is still measuring its damage.
  std::optional<recovery::Plan> read_plan(recovery::Recovery& recovery, Deadline deadline);
  // The operator writes this plan's command down, unless all groups of an earlier one are still
  // lost.
  void note(const recovery::Plan& plan);
  bool has_noted() const { return noted_.has_value(); }
  // Gives the order that is written down. If that is refused, it gives that of `plan`.
  // REQUIRES: read_plan() has just returned `plan`.
  Result<std::vector<recovery::Recovered>> order(recovery::Recovery& recovery,
                                                 const recovery::Plan& plan,
                                                 const std::set<NodeId>& lost, Deadline deadline);

 private:
  Result<std::vector<recovery::Recovered>> order_noted(recovery::Recovery& recovery,
                                                       const std::set<NodeId>& lost,
                                                       Deadline deadline);
  void check(const recovery::Plan& announced, const recovery::Recovered& outcome);

  RunContext& context_;
  std::optional<recovery::Plan> noted_;
};

}  // namespace keelson::scenarios
