// Cuts: where a group's keys are split. A cut lies between two spreads (core/kv/spread.h), so a
// bucket, a partition of a table or a queue stays in one group and its writes stay one log entry.
#pragma once

#include <optional>
#include <vector>

#include "core/placement/survey.h"

namespace keelson::placement {

// Returns the default group if there are no shards.
GroupId group_of(const std::vector<Shard>& shards, BytesView key);

// Returns the number of spreads that begin in the shard at this position.
std::uint64_t width_of(const std::vector<Shard>& shards, std::size_t position);
// Returns the first key of the shard's second half of spreads. REQUIRES: its width is at least 2.
Bytes middle_of(const std::vector<Shard>& shards, std::size_t position);

// Adds up the rows of one group, and finds the cut that comes nearest to half of them.
class Sizes {
 public:
  // REQUIRES: there is at least one shard.
  Sizes(GroupId group, std::vector<Shard> shards) : group_(group), shards_(std::move(shards)) {}

  // REQUIRES: the keys come in order.
  void add(BytesView key, std::uint64_t bytes);

  std::uint64_t total() const { return total_; }
  // Returns nothing if one spread has seven eighths of the bytes: a split would change little.
  std::optional<Part> half() const;

 private:
  // The rows of one spread in one shard.
  struct Piece {
    std::size_t shard = 0;
    Part part;
  };

  GroupId group_;
  std::vector<Shard> shards_;
  std::vector<Piece> pieces_;
  std::uint64_t total_ = 0;
};

}  // namespace keelson::placement
