// Which run a subcommand is about: a .repro file, or a seed of a scenario.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>

#include "core/base/result.h"
#include "sim/shrinking/repro.h"
#include "tools/simulate/runs/scenario_flags.h"
#include "tools/simulate/workers/job.h"
#include "tools/simulate/workers/worker_pool.h"

namespace keelson::simulate {

// A test's file of these releases gets this value as its choice of StreamKind::former_rules.
inline constexpr std::uint64_t kTestOf08 = 1;
inline constexpr std::uint64_t kTestOf09 = 2;

// The scenario is named as it is found from the working directory, or among the `named` ones.
// Errors: invalid_argument, whose message names the file.
Result<sim::Repro> read_repro(const std::string& path, std::span<const ScenarioSpec> named = {});

// `what` is the name of a scenario if a seed is given, else a file. The outcome is to have the
// choices. Errors: invalid_argument: no such scenario or file.
Result<Job> find_run(const std::string& what, std::optional<std::uint64_t> seed,
                     const ScenarioFlags& flags);

Job job_of_repro(const sim::Repro& repro);
// Returns the job of a run that differs from `run` only by having these choices.
Job job_like(const Outcome& run, sim::ChoicesByStream choices);

// Runs one job in a worker of the pool. REQUIRES: no worker is busy.
Outcome run_one(WorkerPool& pool, Job job);

// Runs that are like a failing one are cut off when they take much longer than it did until it
// failed. REQUIRES: it failed.
scenarios::RunLimits limits_beyond(const Outcome& failing);
// Returns a limit of processor time far above that of `like`, and at least `least_ms`.
RunTimes times_beyond(const Outcome& like, std::int64_t least_ms);

}  // namespace keelson::simulate
