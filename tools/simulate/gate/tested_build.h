// TestedBuild: what a gate learns from the baselines, before its first seed.
#pragma once

#include <deque>
#include <string>
#include <vector>

#include "tools/simulate/gate/earlier_build.h"
#include "tools/simulate/runs/seed_plan.h"

namespace keelson::simulate {

struct TestedBuild {
  // The options and the pool outlive this object. It adds to the scenarios the tests to skip.
  TestedBuild(const GateOptions& options, std::vector<ScenarioSpec>& specs, WorkerPool& pool);

  std::string digest;                // It is empty if a baseline did not end.
  std::vector<SeedPlan> plans;       // These two are by scenario.
  std::deque<EarlierBuild> earlier;  // It is empty without --before.
  std::int64_t took_ms = 0;
  Result<void> is_present_code;  // See check_is_present_code().
  std::vector<Summary> failed;   // These have the failures of baselines, for a gate without seeds.
  bool compiles = true;
};

}  // namespace keelson::simulate
