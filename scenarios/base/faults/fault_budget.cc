// Tested by tests/scenarios/faults/fault_budget_test.cc.
#include "scenarios/base/faults/fault_budget.h"

#include <algorithm>
#include <utility>

#include "core/base/check.h"

namespace keelson::scenarios {

FaultBudget::FaultBudget(std::size_t nodes, std::size_t harmed_most, IsWhole is_whole,
                         std::optional<Groups> groups)
    : harmed_most_(harmed_most),
      is_whole_(std::move(is_whole)),
      groups_(std::move(groups)),
      is_harmed_(nodes, false) {
  if (harmed_most > minority_of(nodes)) misuse("harmed_most must be a minority of the nodes");
}

bool FaultBudget::may_harm(std::size_t node) {
  const std::size_t others = harmed_count() - (is_harmed_[node] ? 1 : 0);
  if (others >= harmed_most_) return false;
  if (!groups_) return true;
  const auto is_other = [&](std::size_t each) { return each != node && is_harmed_[each]; };
  bool has_group = false;
  for (const std::vector<std::size_t>& group : *groups_) {
    if (std::ranges::count(group, node) == 0) continue;
    has_group = true;
    const auto in_group = static_cast<std::size_t>(std::ranges::count_if(group, is_other));
    if (in_group >= minority_of(group.size())) return false;
  }
  return has_group;
}

std::size_t FaultBudget::harmed_count() {
  std::size_t count = 0;
  for (std::size_t node = 0; node < is_harmed_.size(); ++node) {
    if (is_harmed_[node] && is_whole_ && is_whole_(node)) is_harmed_[node] = false;
    if (is_harmed_[node]) ++count;
  }
  return count;
}

}  // namespace keelson::scenarios
