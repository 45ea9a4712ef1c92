// Where a recovery cannot tell which rows there were, it leaves a gap (core/recovery/losses.h).
// Each group lists its gaps in the row kGapsRow:
//
//   row = format:u8 count:u64 (from to)*      older rows within a gap may be outdated
#pragma once

#include <vector>

#include "core/kv/lost_value.h"

namespace keelson::kv {

// An acceptance moves the list to this row, where a repair that is not done yet still finds it.
inline constexpr BytesView kAcceptedGapsRow{"\0a", 2};

struct Gaps {
  // A row that cannot be decoded stands for one gap with all keys.
  static Gaps of(const VersionedValue& row);
  Row to_row() const;
  bool intersects(const KeyRange& range) const;

  std::vector<KeyRange> ranges;  // These are disjoint, and in order.
  std::uint64_t version = 0;     // A row of a later version was written after the recovery.
};

}  // namespace keelson::kv
