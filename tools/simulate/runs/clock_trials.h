// After a long campaign that has held, a few more runs have jumps of a clock. Many bugs need one,
// but many systems rightly assume good clocks. So a failure that needs a jump is only a warning.
#pragma once

#include <cstdint>

#include "tools/simulate/reports/summary.h"
#include "tools/simulate/workers/worker_pool.h"

namespace keelson::simulate {

std::uint64_t clock_trials_after(std::uint64_t seeds);
// REQUIRES: no worker is busy.
void try_clock_jumps(WorkerPool& pool, Summary& summary, const RunTimes& times);

}  // namespace keelson::simulate
