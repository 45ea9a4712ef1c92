// One run, and the worker side of WorkerPool, which does one after another.
#pragma once

#include <functional>
#include <string>

#include "scenarios/base/run.h"
#include "scenarios/base/scenario.h"
#include "sim/choices.h"
#include "sim/shrinking/repro.h"
#include "tools/engine/crashes/crashes.h"
#include "tools/engine/crashes/watchdog.h"
#include "tools/engine/workers/job.h"
#include "tools/engine/workers/outcome.h"

namespace keelson::simulate {

// Runs under the tripwire. A run that ends its process, by a failed CHECK, by a crash, or because
// it takes too long, is first reported by `on_end`, with that as its failure.
Outcome run_seed(const scenarios::Scenario& scenario, const Job& job, sim::Choices& choices,
                 scenarios::RunOptions options, const std::function<void(const Outcome&)>& on_end,
                 const RunTimes& times = {});

// Makes the baseline run of a tested command, once in a process. run_seed() does that by itself.
// `is_hasty` is as in Search::look_first().
void run_baseline(const scenarios::Scenario& scenario, const Job& job,
                  const std::function<void(const Outcome&)>& on_end, bool is_hasty = false);

// True if the runs of this program get the filter of sim/tripwire/system_calls.h.
bool may_watch_host();

// Reports the present run as it stands, and ends its process. Without a crash, the run has passed.
[[noreturn]] void end_run(const std::optional<Crash>& crash);

// Writes the job's outcome to the descriptor, as one line. `stacks` may be null.
void answer_job(const Job& job, int descriptor, StackPool* stacks);

// Reads jobs, a line each, and answers each with an outcome, until its input ends.
int run_worker();

// Returns what a file at `path` holds of the run.
sim::Repro repro_of(const Outcome& outcome, sim::ChoicesByStream choices, const std::string& path);
// Writes the run's choices. REQUIRES: they were recorded, or are being replayed.
void write_repro(const std::string& path, const Outcome& outcome, const sim::Choices& choices);

// What a repro file says it was made by.
std::string build_id();

}  // namespace keelson::simulate
