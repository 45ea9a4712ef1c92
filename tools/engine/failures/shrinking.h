// Turns a failing run into a .repro file that lasts: the exact run with few choices, a script that
// fails with other seeds too, their measured rates, and the nearest run that passes. START HERE.
#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "sim/shrinking/repro.h"
#include "tools/engine/reruns/trials.h"

namespace keelson::simulate {

struct ShrinkSettings {
  std::int64_t budget_ms = 60'000;  // Each worker gets this much processor time.
  // These may be empty. The first is told how the run fails, before the shrinking begins.
  std::function<void(const Outcome&)> on_failing = {};
  OnFewerFaults on_fewer_faults = {};
  bool measures_rates = true;    // Only a gate that stores the file needs them.
  sim::GuardedMarks marks = {};  // The new file names them.
};

struct Shrunk {
  Outcome failing;  // The run as it was.
  Outcome outcome;  // The run with the choices that are left. It fails in the same way.
  sim::Repro repro = {};
  std::uint64_t runs = 0;
};

// Writes the result to `out_file`. Errors: invalid_argument: the run holds, or its choices cannot
// be known; corrupt: what was found does not fail again. REQUIRES: no worker is busy.
Result<Shrunk> shrink_job(WorkerPool& pool, Job job, const ShrinkSettings& settings,
                          const std::string& out_file);

}  // namespace keelson::simulate
