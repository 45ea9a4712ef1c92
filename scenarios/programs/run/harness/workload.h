// Workload: a program of the user's that sends requests to the system, and may record them as a
// history. docs/testing/workloads.md has the rules.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "scenarios/base/checker/check_options.h"
#include "scenarios/programs/run/deployment/deployment.h"
#include "scenarios/programs/run/deployment/extension.h"

namespace keelson::programs {

struct OwnWorkload {
  std::string name;
  std::string machine = {};
  packaged::Program program = {};
  std::optional<checker::CheckOptions> check = {};  // Without it, there is no history.
  std::size_t copies = 1;                           // How many run at once.
  Duration every = std::chrono::milliseconds(100);  // The pause before a copy starts again.
  std::size_t burst_copies = 0;                     // So many more run during a burst.
  bool takes_tour = true;
};

// Both arguments outlive the result.
std::unique_ptr<Extension> run_workload(Deployment& deployment, const OwnWorkload& workload);

}  // namespace keelson::programs
