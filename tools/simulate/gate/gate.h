// `keelson-sim gate`: what CI calls. The canary must be seen and shrunk; stored failures must hold;
// then fresh seeds derived from a base, spread over the scenarios by time and by what each has
// lately found, some of them run twice in two processes. For each failure of a new sort there are
// files to look at: the choices, the choices that are left after shrinking, and a page.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "scenarios/base/verdict/policy.h"
#include "tools/engine/crashes/watchdog.h"
#include "tools/engine/specs/scenario_spec.h"

namespace keelson::simulate {

struct GateOptions {
  std::uint64_t seeds = 0;             // 0: as many as fit in the time limit (time_limit.h).
  std::vector<ScenarioSpec> scenarios;  // Empty: all.
  std::string base;           // Fresh seeds derive from it: a commit id, so a rerun is the same.
  std::uint64_t shard = 0;    // This is shard I of N: it takes every Nth seed.
  std::uint64_t shards = 1;
  std::size_t workers = 1;
  std::string regressions = "tests/regressions";  // The folder of stored failures.
  bool are_regressions_named = false;             // Only then must the folder exist.
  std::string shares_file;    // Where it is kept what scenarios found; empty: each gets the same.
  std::int64_t shrink_ms = 20'000;  // For each failure of a new sort; 0: none is shrunk.
  RunTimes times = {};              // For each run of a fresh seed.
  std::string junit_file;
  std::string out_directory = "out/gate";
  bool json = false;
  bool verbose = false;
  bool skips_controls = false;
  std::optional<std::int64_t> search_ms;  // It becomes SearchSettings::budget_ms.
  std::optional<std::int64_t> explain_ms;  // These two are as in CampaignOptions.
  std::uint64_t percent_run_twice = 10;
  std::string coverage_file;
  // The build before the change: a checkout, or the program that has the built-in scenarios.
  std::string before;
  scenarios::Policy policy;
};

// Returns the exit code.
int run_gate(const GateOptions& options);

}  // namespace keelson::simulate
