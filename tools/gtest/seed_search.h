// Runs the seeds of a simulated test until one fails.
#pragma once

#include <cstdint>
#include <optional>

#include "tools/engine/reports/summary.h"
#include "tools/engine/workers/job.h"
#include "tools/gtest/fixture_plan.h"

namespace keelson::gtest {

struct SeedRange {
  simulate::Job first;  // The further jobs have the next seeds.
  // Without a count, there is only the first job. With one, a discarded seed is replaced.
  std::optional<std::uint64_t> count = {};
  std::optional<sim::Duration> time = {};
};

struct Searched {
  std::optional<TestVerdict> early = {};  // A skip, or too many discards, have ended the test.
  simulate::Summary summary = {};
  // This is the lowest seed that fails, so the report does not depend on which worker was faster.
  std::optional<simulate::Outcome> failed = {};
  simulate::Job job_of_failed = {};
};

// Every failure, the first seed and one in ten of the others run twice. A failure that comes from
// the way in which the runs get their fixture changes that way, and the search begins again.
Searched search_seeds(const SeedRange& range, FixturePlan& fixture,
                      std::optional<std::size_t> wanted_jobs);

}  // namespace keelson::gtest
