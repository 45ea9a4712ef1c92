// A campaign: many seeds of many scenarios, each run once or twice, added up.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "tools/engine/reports/summary.h"
#include "tools/engine/workers/worker_pool.h"

namespace keelson::simulate {

struct CampaignOptions {
  std::size_t workers = 1;
  // A seed that runs twice must give the same digest. In two processes addresses differ; in one,
  // what the first run has left behind is there for the second.
  enum class Runs { once, twice_in_two_processes, twice_in_one_process };
  Runs runs = Runs::once;
  // Ends after the first failure.
  bool until_failure = false;
  // Where .repro files of failures go, one for each fingerprint; empty: none are written.
  // REQUIRES: the directory exists.
  std::string out_directory = {};
  bool progress = true;  // It goes to stderr.
  std::vector<ScenarioSpec> with_controls =
      {};                                     // The controls of these scenarios follow the seeds.
  std::uint64_t percent_run_twice = 100;      // This applies only to the seeds that pass.
  std::optional<std::int64_t> explain_ms = {};  // It replaces the usual budget of diagnoses.
  bool leaves_time_to_shrink = false;
  // It has `workers` idle workers, and the policy. Null: the campaign starts its own.
  WorkerPool* pool = nullptr;
  std::vector<Summary> earlier = {};  // The campaign adds to these.
  // It is called several times a second while seeds run, and may be empty.
  std::function<void(const std::vector<Summary>&)> on_progress = {};
  bool covers_lines = false;
  // It answers Question::earlier_build, and may be empty. No worker is busy then.
  std::function<void(Summary&)> ask_earlier_build = {};
  std::int64_t start_of_earlier_build_ms = 0;  // Its baseline is expected to take this long.
  std::set<std::uint64_t> seeds_run_twice = {};  // These count as part of any share above 0 %.
  std::optional<ScenarioSpec> uncounted = {};    // The line of progress leaves its seeds out.
  // If it is set, it picks the passing seeds that run twice, in place of the share.
  std::function<bool(std::uint64_t seed)> repeats = {};
};

// True if the run with this name is among the share of passing runs that are repeated.
bool is_run_twice(const std::string& name, std::uint64_t percent);

// Hands out what to run next, until it returns nothing.
using JobSource = std::function<std::optional<Job>()>;

// Runs the jobs and returns one summary for each scenario, in the order of their first job. An
// expected number of jobs of 0 means unknown: progress shows no share. Under a time limit
// (time_limit.h), the seeds end early enough for what follows them.
std::vector<Summary> run_campaign(const CampaignOptions& options, const JobSource& next_job,
                                  std::uint64_t jobs_expected,
                                  const std::function<void(const Outcome&)>& on_outcome = {});

}  // namespace keelson::simulate
