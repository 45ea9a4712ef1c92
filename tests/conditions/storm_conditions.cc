// storm-conditions SEEDS SCENARIO...: says which conditions the storms miss when they are dropped.
#include <fmt/format.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cstdio>
#include <set>
#include <string>

#include "core/base/number.h"
#include "scenarios/base/run.h"
#include "scenarios/node/cluster/batch_holds.h"
#include "scenarios/node/storms/catalogue.h"

namespace keelson::scenarios {
namespace {

RunResult run_with(const Scenario& scenario, std::uint64_t seed, ConditionTrial& trial) {
  Scenario tried = scenario;
  tried.run = [&](RunContext& context) {
    context.trial = &trial;
    scenario.run(context);
  };
  sim::Choices choices(seed);
  return run_scenario(tried, choices);
}

// Runs in a process of its own, because a failed CHECK ends it.
bool is_missed(const Scenario& scenario, std::uint64_t seed, const std::string& site) {
  (void)std::fflush(stdout);
  const pid_t child = fork();
  CHECK(child >= 0);
  if (child == 0) {
    ConditionTrial trial(site);
    _exit(run_with(scenario, seed, trial).failure ? 1 : 0);
  }
  int status = 0;
  CHECK(waitpid(child, &status, 0) == child);
  return status != 0;
}

// Returns false if a run fails with all its conditions.
bool try_scenario(const Scenario& scenario, std::uint64_t seeds, std::set<std::string>& noticed) {
  for (std::uint64_t seed = 1; seed <= seeds; ++seed) {
    ConditionTrial trial("");
    if (run_with(scenario, seed, trial).failure) {
      fmt::print(stderr, "seed {} of {} fails with all conditions\n", seed, scenario.name);
      return false;
    }
    for (const std::string& site : trial.failed()) {
      if (noticed.contains(site) || !is_missed(scenario, seed, site)) continue;
      noticed.insert(site);
      fmt::print("{:36} {} --seed {}\n", site, scenario.name, seed);
    }
  }
  return true;
}

}  // namespace
}  // namespace keelson::scenarios

int main(int count, char** arguments) {
  const auto seeds = count > 2 ? keelson::parse_number<std::uint64_t>(arguments[1]) : std::nullopt;
  if (!seeds) {
    fmt::print(stderr, "usage: storm-conditions SEEDS SCENARIO...\n");
    return 2;
  }
  std::set<std::string> noticed;
  for (int i = 2; i < count; ++i) {
    const auto* const scenario = keelson::scenarios::find_scenario(arguments[i]);
    if (scenario == nullptr) {
      fmt::print(stderr, "there is no scenario {}; see keelson-sim list\n", arguments[i]);
      return 2;
    }
    if (!keelson::scenarios::try_scenario(*scenario, *seeds, noticed)) return 1;
  }
  fmt::print("the storms notice the removal of {} conditions\n", noticed.size());
}
