// SeedPlan: the order in which the parts of a tested command get their seeds. Each gets its share
// of the time, and its seeds are consecutive, so that they share out its chances without a gap.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "tools/engine/reports/summary.h"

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
  std::uint64_t seed_at(std::uint64_t position);
  std::uint64_t digest() const;

  // Returns the position of the next seed. `unused` is above all positions that have been used,
  // also by an earlier start. A plan for a time goes by the processor time that its parts have had.
  std::uint64_t next_position(std::uint64_t unused);
  void on_outcome(const Outcome& outcome);

  // Adds the tests that got no seed, so that the report can name them.
  void complete(Summary& summary) const;

 private:
  struct Share {
    scenarios::SuitePart part;
    std::uint64_t lot = 0;
    std::uint64_t given = 0;
    std::uint64_t due = 0;  // In a counted plan, the part with the lowest is next.
    std::uint64_t ended = 0;
    double spent_ns = 0;

    double usual_ns() const { return ended == 0 ? 0 : spent_ns / static_cast<double>(ended); }
  };
  std::uint64_t seed_of(const scenarios::SuitePart& part, std::uint64_t nth) const;
  Share& next_by_count();
  Share& next_by_time();
  bool is_time_for_newcomer() const;
  bool can_afford_first_seed(const Share& whole) const;

  Settings settings_;
  std::vector<Share> shares_;
  std::vector<std::uint64_t> seeds_;          // They are those of a counted plan.
  std::optional<std::uint64_t> first_round_;  // An earlier start has used the rounds before it.
  std::uint64_t ended_ = 0;
  double spent_ns_ = 0;
};

}  // namespace keelson::simulate
