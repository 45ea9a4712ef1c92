// Finds the faults that no storm has announced. A scenario's own code may cut a link or stop a
// machine, and the simulator delays messages and threads by itself. The page shows them beside the
// faults of explanation.h, because they are often the only cause of a failure.
#pragma once

#include <cstdint>
#include <vector>

#include "tools/show/explanation.h"
#include "tools/show/timeline.h"

namespace keelson::show {

// Returns them by time. `announced` are the faults of explain_faults().
std::vector<ExplainedFault> unannounced_faults(const Timeline& timeline,
                                               const std::vector<ExplainedFault>& announced);

// Returns the message's delay if it counts as a fault, or else 0. A bad network delays many
// messages a little, so a short delay counts only in a shrunk run, which needs it.
std::int64_t notable_delay(const Timeline& timeline, const Message& message);

}  // namespace keelson::show
