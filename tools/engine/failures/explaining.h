// Explains a stored run: what its failure needs, and how the nearest passing run differs.
#pragma once

#include <string>

#include "sim/shrinking/repro.h"
#include "tools/engine/workers/worker_pool.h"

namespace keelson::simulate {

// Returns the run with its telling. REQUIRES, for both: no worker is busy.
Outcome explain(WorkerPool& pool, const sim::Repro& repro, const TellingOrder& order,
                const RunTimes& times = {});
// Adds what the file knows about its run.
TellingOrder completed_order(WorkerPool& pool, const sim::Repro& repro, TellingOrder order);

// Returns the command with which `program` replays the file.
std::string replay_line(const std::string& program, const std::string& file);

}  // namespace keelson::simulate
