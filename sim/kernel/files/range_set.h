// RangeSet: a set of offsets, kept as ranges that do not touch each other.
#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "sim/disk_harm.h"

namespace keelson::packaged {

class RangeSet {
 public:
  void add(sim::ByteRange range);
  void remove(sim::ByteRange range);
  // Returns the parts of `range` that are in the set, in order.
  std::vector<sim::ByteRange> within(sim::ByteRange range) const;
  std::uint64_t total() const { return total_; }

 private:
  std::map<std::uint64_t, std::uint64_t> begins_;  // By their ranges' ends.
  std::uint64_t total_ = 0;
};

}  // namespace keelson::packaged
