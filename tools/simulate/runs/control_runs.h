// After a campaign without a failure, the controls show what the scenario could have noticed.
#pragma once

#include "tools/simulate/reports/summary.h"
#include "tools/simulate/workers/worker_pool.h"

namespace keelson::simulate {

// Fills in the summary's controls, unless its verdict cannot be "held" anyway.
// REQUIRES: no worker is busy.
void run_controls(WorkerPool& pool, Summary& summary, const RunTimes& times);

// Returns a job for the lines that the seed's scenario runs without any fault.
Job job_without_faults(const Job& seed);

}  // namespace keelson::simulate
