// After a campaign, further runs show what each failure of a tested command needs.
#pragma once

#include "tools/simulate/reports/summary.h"
#include "tools/simulate/workers/worker_pool.h"

namespace keelson::simulate {

// Fills in the diagnoses of the summary's findings. REQUIRES: no worker is busy.
void diagnose_failures(WorkerPool& pool, Summary& summary, const RunTimes& times,
                       bool is_of_one_seed);

}  // namespace keelson::simulate
