// The part of a plan that decides whether the nodes may recover without an operator.
//
// A recovery needs one for two reasons: it may lose writes, and a voter that does not answer may
// still run. So every voter must answer, the best log must have all that any of them knows, and
// each row must be readable somewhere. Only damage and rollbacks are reasons to begin.
#pragma once

#include <string>

#include "core/recovery/plan.h"

namespace keelson::recovery {

inline Error obstacle_at(NodeId node, const std::string& what) {
  return {ErrorCode::conflict, to_string(node) + " " + what};
}

// Sets the plan's runner and `is_of_images`. Errors: conflict, corrupt (all else is well, but the
// survey does not show that each row can be read).
Result<void> plan_unasked(const Survey& survey, Plan& planned);

// Checks that neither of two voters must delete its copy for a snapshot. Errors: conflict.
Result<void> check_keeps_two_copies(const Survey& survey, const GroupPlan& planned);

// True if the merge has left the group all its writes.
bool has_lost_nothing(const Plan& planned, const Survey& sealed, GroupId group);

}  // namespace keelson::recovery
