// SeedPlan: the order in which the parts of a tested command get their seeds. Each gets its share
// of the time, and its seeds are consecutive, so that they share out its chances without a gap.
#pragma once

#include <cstdint>
#include <vector>

#include "tools/simulate/reports/summary.h"

namespace keelson::simulate {

class SeedPlan {
 public:
  struct Settings {
    std::uint64_t first_seed = 1;
    std::uint64_t shard = 0;
    std::uint64_t shards = 1;
    // The seeds are counted, and not their time. Few of them must then still run all tests.
    bool is_counted = false;
  };
  // Without parts, all seeds run the whole command. The last part runs all tests together.
  SeedPlan(std::vector<scenarios::SuitePart> parts, Settings settings);

  // It depends only on the arguments of the constructor, and so does the digest.
  std::uint64_t seed_at(std::uint64_t nth);
  std::uint64_t digest() const;

  // Faults make some tests far slower than their baseline. So a plan for a time skips the seeds of
  // a part that has had twice its share. It also skips some seeds of the parts that show fewer
  // races than others. Returns the first position from `nth` on that is left.
  std::uint64_t next_position(std::uint64_t nth);
  void on_outcome(const Outcome& outcome);

  // Adds the tests that got no seed, so that the report can name them.
  void complete(Summary& summary) const;

 private:
  struct Share {
    scenarios::SuitePart part;
    std::uint64_t given = 0;
    std::uint64_t due = 0;  // The part with the lowest is next.
    std::int64_t spent_us = 0;
    std::uint64_t ended = 0;
    std::uint64_t overtakes = 0;
    bool has_failed = false;
    double credit = 0;  // A seed is run when this has reached 1.
  };
  Share& next_share();
  std::size_t position_of(std::uint64_t seed) const;
  std::vector<double> interests() const;

  Settings settings_;
  std::vector<Share> shares_;
  std::vector<std::uint64_t> seeds_;
  std::int64_t spent_us_ = 0;
};

}  // namespace keelson::simulate
