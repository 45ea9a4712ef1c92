// A long test has a quick form for CI. tests/campaigns runs it in full.
#pragma once

#include <cstdint>
#include <cstdlib>

namespace keelson {

// Takes one of every `period` cases, or all of them in a campaign.
class CaseSample {
 public:
  explicit CaseSample(std::uint64_t period, std::uint64_t offset = 0)
      : period_(std::getenv("KEELSON_CAMPAIGN") != nullptr ? 1 : period), next_(offset) {}

  bool skips_next() { return next_++ % period_ != 0; }

 private:
  std::uint64_t period_;
  std::uint64_t next_;
};

}  // namespace keelson
