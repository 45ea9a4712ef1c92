// RangeSet: a set of offsets, kept as ranges that do not touch each other.
#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "sim/disk/disk_harm.h"

namespace keelson::sim {

class RangeSet {
 public:
  void add(ByteRange range);
  void remove(ByteRange range);
  // Returns the parts of `range` that are in the set, in order.
  std::vector<ByteRange> within(ByteRange range) const;
  bool contains(std::uint64_t offset) const;
  std::uint64_t total() const { return total_; }
  bool operator==(const RangeSet&) const = default;

 private:
  std::map<std::uint64_t, std::uint64_t> begins_;  // By their ranges' ends.
  std::uint64_t total_ = 0;
};

}  // namespace keelson::sim
