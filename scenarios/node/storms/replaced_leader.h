// A scenario that makes stale leaders on purpose, and probes them.
#pragma once

#include "scenarios/stage/scenario.h"

namespace keelson::scenarios {

Scenario replaced_leader();

}  // namespace keelson::scenarios
