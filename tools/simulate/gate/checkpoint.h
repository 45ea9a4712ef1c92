// A checkpoint is a shard's report so far, in its folder. `merge` reads it, and the shard goes on
// from it. It is the JSON of `gate --json` with one more member, "checkpoint".
//
// The file is replaced as a whole. So a kill never tears it, its counts always agree with its
// progress, and it does not grow with the number of seeds.
#pragma once

#include <optional>
#include <string_view>
#include <vector>

#include "tools/simulate/gate/gate_report.h"
#include "tools/simulate/gate/seed_source.h"

namespace keelson::simulate {

// A tested command does not see files with such names, so they do not change its runs.
inline constexpr std::string_view kCheckpointPrefix = "keelson-seed-report-";

struct Checkpoint {
  GateReport report = {};  // It has one shard.
  std::vector<SeedProgress> progress = {};
};

// Returns the checkpoint from which this shard can go on: one of the same seeds, build and known
// failures, whose failures are still there. REQUIRES: no worker is busy.
std::optional<Checkpoint> checkpoint_to_resume(const GateOptions& options, const Shard& shard,
                                               WorkerPool& pool);

// Errors: invalid_argument.
Result<void> save_checkpoint(const GateOptions& options, const GateReport& report,
                             const std::vector<SeedProgress>& progress);

}  // namespace keelson::simulate
