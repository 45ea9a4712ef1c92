// Finds out whether the planner is stalled: it has work that it does not get done.
#pragma once

#include <string>
#include <vector>

#include "core/placement/planner.h"

namespace keelson::placement {

// Returns one sentence for each stall. `plan` is the latest one, made from `survey`. A task may
// take `patience_ms`, and a second more for each MiB that it moves.
std::vector<std::string> find_stalls(const Plan& plan, const Survey& survey,
                                     std::int64_t patience_ms);

}  // namespace keelson::placement
