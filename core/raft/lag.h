// How far a replica is behind, as a number for people and metrics.
#pragma once

#include <cstdint>

#include "core/raft/epoch.h"

namespace keelson::raft {

// Returns the number of entries after the index `reached`, up to the index `last`. The indexes jump
// by about 2^41 or more where an epoch begins, and no log grows that long. So a replica that has
// nothing of the epoch lacks only the entries of that epoch, which its snapshot begins.
constexpr std::uint64_t entries_behind(std::uint64_t reached, std::uint64_t last) {
  constexpr std::uint64_t kJumpLeast = std::uint64_t{1} << 40;
  if (last <= reached) return 0;
  if (last - reached < kJumpLeast) return last - reached;
  return last - first_index_of(Epoch(last >> kBitsInEpoch)).value + 1;
}

}  // namespace keelson::raft
