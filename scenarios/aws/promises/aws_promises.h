// The workloads and oracles of the node's storms, run against the simulated AWS. They show that its
// faults do nothing that AWS rules out, so that no correct program is blamed.
#pragma once

#include "scenarios/base/scenario.h"

namespace keelson::scenarios {

Scenario aws_promises();

}  // namespace keelson::scenarios
