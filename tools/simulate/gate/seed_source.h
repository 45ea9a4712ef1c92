// SeedSource: hands out the seeds of one shard. The next one goes to the scenario that has had the
// least of its share. A seed counts from the moment it is given, at its expected cost.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "core/base/result.h"
#include "scenarios/base/dealer.h"
#include "tools/engine/reports/summary.h"
#include "tools/engine/runs/seed_plan.h"
#include "tools/engine/this_program.h"
#include "tools/engine/workers/job.h"
#include "tools/simulate/gate/gate.h"

namespace keelson::simulate {

// Shares: how the gate's time is spread over the scenarios, by what each has lately found and
// reached. Kept in a file from gate to gate, so that a gate of the same commit and the same file is
// the same.
class Shares {
 public:
  // What a scenario without a past gets; others get up to five times as much.
  static constexpr std::uint64_t kLeast = 1000;

  std::uint64_t weight(const std::string& scenario) const;

  // Halves what was known, and adds what these found: failures, and rare paths.
  void learn(const std::vector<Summary>& scenarios);

  std::string to_json() const;
  // Errors: corrupt.
  static Result<Shares> from_json(const std::string& text);

 private:
  struct Past {
    std::uint64_t found = 0;    // In thousandths of a seed that failed.
    std::uint64_t reached = 0;  // In thousandths of a rare path.
  };
  std::map<std::string, Past> past_;
};

// Which of a shard's seeds of one scenario are counted. They are numbered from 0.
struct SeedProgress {
  std::uint64_t given = 0;
  std::set<std::uint64_t> open = {};  // These were given, but have no result.
  std::uint64_t plan = 0;             // The numbers hold for the SeedPlan with this digest.
  std::uint64_t ended = 0;
  std::uint64_t spent_us = 0;  // The ended ones took this long.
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
  // Returns the first seed of each scenario that the gate begins with.
  std::set<std::uint64_t> first_seeds();

 private:
  struct Share {
    std::uint64_t weight = 1;
    TimeShare::Start start = TimeShare::Start::first;
    std::uint64_t wait_us = 0;  // It delays the first seed, as if it had been spent.
    std::uint64_t turn = 0;     // It orders the first seeds of the dealt scenarios.
    std::optional<scenarios::Dealer> dealer = {};
  };

  void divide_time(const Claim& claim);
  std::size_t furthest_behind() const;
  std::uint64_t used_us(std::size_t scenario) const;
  Job job(std::size_t scenario, std::uint64_t nth);

  const GateOptions& options_;
  const std::vector<ScenarioSpec> specs_;
  std::vector<SeedPlan>& plans_;  // These three are by scenario.
  std::vector<SeedProgress> progress_;
  std::vector<Share> shares_;
  std::vector<Job> left_open_;  // By an earlier start.
  std::uint64_t total_given_ = 0;
};

}  // namespace keelson::simulate
