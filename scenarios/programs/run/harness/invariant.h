// Invariant: a command that must succeed on machines of the system, or print the same on all of
// them. docs/testing/workloads.md has the rules.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "scenarios/programs/run/deployment/deployment.h"
#include "scenarios/programs/run/deployment/extension.h"

namespace keelson::programs {

struct Invariant {
  struct Place {
    std::string machine;
    packaged::Program program;
  };
  std::string name;
  std::vector<Place> places = {};
  bool runs_in_storm = false;  // Every invariant also runs at the end.
  bool must_agree = false;     // Its standard output must be the same in all places at the end.
  Duration every = std::chrono::seconds(1);    // The pause between two tries.
  Duration within = std::chrono::seconds(30);  // For one try, and for all tries at the end.
};

// Both arguments outlive the result.
std::unique_ptr<Extension> run_invariant(Deployment& deployment, const Invariant& invariant);

}  // namespace keelson::programs
