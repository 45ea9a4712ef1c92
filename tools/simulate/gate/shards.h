// Checks that the reports given to `merge` are all shards of their gates, and each only once.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "core/base/result.h"

namespace keelson::simulate {

// Says which seeds a report has run: every Nth of those that the base gives each scenario.
struct Shard {
  std::string base;
  std::uint64_t index = 0;
  std::uint64_t count = 1;
  std::vector<std::string> scenarios = {};  // Those of --scenario. Empty: all.
  std::string build = {};                   // A digest of what it has tested. Empty: unknown.
  bool is_unfinished = false;               // It was stopped, or is still running.
  std::uint64_t percent_run_twice = 100;
  std::int64_t baseline_ms = 0;  // It is set only if the baseline has left no time for a seed.
};

// True if they have run the same scenario on different code.
bool are_of_different_builds(const Shard& one, const Shard& other);

// Errors: invalid_argument: `shard` has seeds that one of `others` has, too.
Result<void> check_is_new(const Shard& shard, const std::vector<Shard>& others);

// Returns a sentence for each gate of which shards are missing, and one about unfinished ones.
std::vector<std::string> missing_shards(const std::vector<Shard>& shards);

}  // namespace keelson::simulate
