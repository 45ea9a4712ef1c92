// Tested by tests/tools/test_campaigns.py and test_before.py.
#include "tools/simulate/gate/tested_build.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>

#include "core/base/bytes.h"
#include "scenarios/stage/search.h"
#include "tools/simulate/gate/other_checkout.h"
#include "tools/simulate/gate/seed_source.h"
#include "tools/simulate/specs/catalogue.h"

namespace keelson::simulate {

namespace {

std::string digest_of_builds(const std::map<std::string, Outcome>& builds) {
  std::uint64_t digest = 0;
  for (const auto& [name, outcome] : builds) {
    if (outcome.build.empty()) return "";
    digest = hash64(outcome.build, digest);
  }
  return fmt::format("{:012x}", digest >> 16);
}

bool is_error_of_compiler(const scenarios::Finding& finding) {
  return !finding.is_excused() && finding.has(scenarios::Sign::does_not_compile);
}

std::int64_t patience_with_test_ms() {
  constexpr std::int64_t kLeastMs = 4000;
  return std::max(time_left_ms() / 4, kLeastMs);
}

// A test that takes a quarter of the gate would leave no time for its own seeds, or for those of
// the others. A runner may ignore that it is to skip the test, which then gets its time.
void skip_slow_tests(Job& job, Outcome& outcome, WorkerPool& pool) {
  while (job.plans && job.plans->test_ms > 0 && outcome.failure &&
         !outcome.failure->facts.test.empty()) {
    const std::string test = outcome.failure->facts.test;
    const bool is_new = std::ranges::count(job.scenario.skipped, test) == 0;
    if (is_new) job.scenario.skipped.push_back(test);
    job.plans->test_ms = is_new ? patience_with_test_ms() : 0;
    fmt::print(stderr, "the test '{}' holds the baseline up{}\n", test.substr(test.find(':') + 1),
               is_new ? ", so the gate begins anew without it" : ", and its runner cannot skip it");
    outcome = run_one(pool, job);
  }
}

}  // namespace

TestedBuild::TestedBuild(const GateOptions& options, std::vector<ScenarioSpec>& specs,
                         WorkerPool& pool) {
  std::vector<Job> jobs;
  std::set<std::string> programs;
  for (const ScenarioSpec& spec : specs) {
    const std::string folder_before =
        options.before.empty() ? "" : EarlierBuild(options, spec, pool).folder();
    // All scenarios in C++ of one program have the same build.
    if (!spec.is_described() && !programs.insert(spec.program).second) continue;
    // Workers share the baseline of a command, but each calibrates servers by itself.
    const bool has_servers = spec.is_described() && search_of(*find_scenario(spec)) == nullptr;
    Job job{.scenario = spec, .times = options.times, .wants_build = true};
    if (spec.is_described())
      job.plans = PlanOrder{.folder_before = folder_before, .test_ms = patience_with_test_ms()};
    jobs.insert(jobs.end(), has_servers ? pool.size() : 1, job);
  }
  const std::int64_t left_ms = time_left_ms();
  std::vector<Outcome> outcomes = run_all(pool, jobs, "");
  for (std::size_t i = 0; i < jobs.size(); ++i) {
    ScenarioSpec& spec = *std::ranges::find(specs, jobs[i].scenario);
    skip_slow_tests(jobs[i], outcomes[i], pool);
    spec = jobs[i].scenario;
  }
  took_ms = left_ms - time_left_ms();
  std::map<std::string, Outcome> builds;
  for (std::size_t i = 0; i < jobs.size(); ++i) builds[jobs[i].scenario.name()] = outcomes[i];
  digest = digest_of_builds(builds);
  for (const ScenarioSpec& spec : specs) {
    const Outcome& build = builds[spec.name()];
    if (!options.before.empty()) earlier.emplace_back(options, spec, pool);
    if (!options.before.empty() && spec.is_described() && is_present_code)
      is_present_code = check_is_present_code(spec, options.before, build.files_of_baseline);
    Summary summary;
    summary.scenario = spec;
    summary.ledger.add(findings_of(build));
    if (std::ranges::any_of(build.found, is_error_of_compiler)) {
      compiles = false;
      summary.notes.insert("the command does not compile, so the gate ran no seed");
    }
    // If the earlier build excuses the baseline's failure, only whole seeds show what that hides.
    const bool stays_whole = summary.has_failed() && !options.before.empty();
    plans.push_back(
        plan_of_shard(options, spec, stays_whole ? decltype(build.parts)() : build.parts));
    if (summary.has_failed()) failed.push_back(std::move(summary));
  }
}

}  // namespace keelson::simulate
