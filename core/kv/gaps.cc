// Tested by tests/core/node/damage_merge_test.cc.
#include "core/kv/gaps.h"

#include <algorithm>
#include <utility>

#include "core/runtime/knob.h"

namespace keelson::kv {

namespace {

constexpr char kGapsFormat = 1;
using StoredGaps = std::vector<std::pair<Bytes, Bytes>>;

}  // namespace

Gaps Gaps::of(const VersionedValue& row) {
  char format = 0;
  StoredGaps stored;
  if (!unpack(row.value, format, stored) || format != kGapsFormat) stored.assign(1, {});
  Gaps gaps{{}, row.version};
  for (auto& [from, to] : stored) gaps.ranges.push_back({std::move(from), std::move(to)});
  return gaps;
}

// The row must fit into a message, so the last gap takes in all that have no room.
Row Gaps::to_row() const {
  static constexpr Knob<std::size_t> kBytesMax{"loss.gaps.bytes_max", 512 << 10, 64};
  StoredGaps stored;
  std::size_t bytes = 0;
  for (const KeyRange& range : ranges) {
    if (bytes < kBytesMax()) stored.emplace_back(range.from, Bytes());
    stored.back().second = range.to;
    bytes += range.from.size() + range.to.size();
  }
  return {Bytes(kGapsRow), {packed(kGapsFormat, stored), version}};
}

bool Gaps::intersects(const KeyRange& range) const {
  const auto next = std::ranges::partition_point(
      ranges, [&](const KeyRange& gap) { return !gap.to.empty() && gap.to <= range.from; });
  return next != ranges.end() && next->intersects(range);
}

}  // namespace keelson::kv
