// AnnouncedLoss: an operator who reads the plan of a recovery before ordering it. The recovery must
// lose nothing beyond that first plan, however often the order is repeated.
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
  // REQUIRES: read_plan() has just returned `plan`.
  Result<std::vector<recovery::Recovered>> order(recovery::Recovery& recovery,
                                                 const recovery::Plan& plan,
                                                 const std::set<NodeId>& lost, Deadline deadline);
  // A plan promises nothing about damage that strikes after it.
  void forget() { first_.reset(); }

 private:
  void check(const recovery::Plan& announced, const recovery::Recovered& outcome);

  RunContext& context_;
  std::optional<recovery::Plan> first_;
};

}  // namespace keelson::scenarios
