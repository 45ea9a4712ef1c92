// The commands that initialise a system once, before its clients start.
#pragma once

#include <functional>
#include <string>

#include "scenarios/programs/run/deployment/deployment.h"

namespace keelson::programs {

// Runs System::setup, and lets the world run meanwhile. A command that fails is tried again, since
// a cluster may need time that no health check shows. If one has not succeeded within
// System::start_within, the run fails, and its message ends with `last_lines()`.
void run_setup(Deployment& deployment, const std::function<std::string()>& last_lines);

}  // namespace keelson::programs
