// SeedSource: hands out the seeds of one shard. The next one goes to the scenario that has had the
// least of its share.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "tools/simulate/gate/gate.h"
#include "tools/simulate/gate/shares.h"
#include "tools/simulate/runs/seed_plan.h"
#include "tools/simulate/workers/job.h"

namespace keelson::simulate {

// Which of a shard's seeds of one scenario are counted. They are numbered from 0.
struct SeedProgress {
  std::uint64_t given = 0;
  std::set<std::uint64_t> open = {};  // These were given, but have no result.
  std::uint64_t plan = 0;             // The numbers hold for the SeedPlan with this digest.
};

SeedPlan plan_of_shard(const GateOptions& options, const ScenarioSpec& scenario,
                       std::vector<scenarios::SuitePart> parts);

class SeedSource {
 public:
  // `earlier` is empty, or has an entry for each name. `plans` has one. The references outlive this
  // object.
  SeedSource(const GateOptions& options, std::vector<ScenarioSpec> specs, const Shares& shares,
             std::vector<SeedPlan>& plans, std::vector<SeedProgress> earlier);

  std::optional<Job> next();
  void on_outcome(const Outcome& outcome);
  const std::vector<SeedProgress>& progress() const { return progress_; }

 private:
  std::uint64_t cost(std::size_t scenario) const;
  Job job(std::size_t scenario, std::uint64_t nth) const;

  const GateOptions& options_;
  const std::vector<ScenarioSpec> specs_;
  std::vector<SeedPlan>& plans_;  // These four are by scenario.
  std::vector<SeedProgress> progress_;
  std::vector<std::uint64_t> weights_;
  std::vector<std::int64_t> spent_ns_;
  std::vector<Job> left_open_;  // By an earlier start.
  std::uint64_t total_given_ = 0;
};

}  // namespace keelson::simulate
