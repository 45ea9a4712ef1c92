// The part of every run that gives programs their Channel, and runs a harness that follows
// Antithesis's conventions. docs/testing/antithesis.md describes them.
#pragma once

#include <memory>

#include "scenarios/programs/run/deployment/deployment.h"
#include "scenarios/programs/run/deployment/extension.h"

namespace keelson::programs {

// `deployment` outlives the result.
std::unique_ptr<Extension> run_antithesis(Deployment& deployment);

}  // namespace keelson::programs
