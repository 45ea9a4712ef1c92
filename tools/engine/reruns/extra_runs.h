// The extra runs after a campaign without a failure. The controls show what the scenario could have
// noticed.
#pragma once

#include <cstdint>

#include "tools/engine/reports/summary.h"
#include "tools/engine/workers/worker_pool.h"

namespace keelson::simulate {

// Fills in the summary's controls, unless its verdict cannot be "held" anyway.
// REQUIRES: no worker is busy.
void run_controls(WorkerPool& pool, Summary& summary, const RunTimes& times);

// Returns a job for the lines that the seed's scenario runs without any fault.
Job job_without_faults(const Job& seed);

// After a long campaign that has held, a few more runs have jumps of a clock. Many bugs need one,
// but many systems rightly assume good clocks. So a failure that needs a jump is only a warning.

std::uint64_t clock_trials_after(std::uint64_t seeds);
// REQUIRES: no worker is busy.
void try_clock_jumps(WorkerPool& pool, Summary& summary, const RunTimes& times);

}  // namespace keelson::simulate
