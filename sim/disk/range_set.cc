// Tested by tests/sim/kernel/both/files_checks.py.
#include "sim/disk/range_set.h"

#include <algorithm>

#include "core/base/check.h"

namespace keelson::sim {

void RangeSet::add(ByteRange range) {
  if (range.begin >= range.end) return;
  auto next = begins_.lower_bound(range.begin);
  if (next != begins_.end() && next->second <= range.begin && range.end <= next->first) return;
  while (next != begins_.end() && next->second <= range.end) {
    range = {std::min(range.begin, next->second), std::max(range.end, next->first)};
    total_ -= next->first - next->second;
    next = begins_.erase(next);
  }
  begins_.emplace_hint(next, range.end, range.begin);
  total_ += range.size();
}

void RangeSet::remove(ByteRange range) {
  for (const ByteRange part : within(range)) {
    const auto found = begins_.upper_bound(part.begin);
    CHECK(found != begins_.end() && total_ >= part.size());
    const ByteRange whole{found->second, found->first};
    begins_.erase(found);
    if (whole.begin < part.begin) begins_.emplace(part.begin, whole.begin);
    if (part.end < whole.end) begins_.emplace(whole.end, part.end);
    total_ -= part.size();
  }
}

bool RangeSet::contains(std::uint64_t offset) const {
  const auto next = begins_.upper_bound(offset);
  return next != begins_.end() && next->second <= offset;
}

std::vector<ByteRange> RangeSet::within(ByteRange range) const {
  std::vector<ByteRange> parts;
  if (range.begin >= range.end) return parts;
  for (auto next = begins_.upper_bound(range.begin);
       next != begins_.end() && next->second < range.end; ++next) {
    parts.push_back({std::max(range.begin, next->second), std::min(range.end, next->first)});
  }
  return parts;
}

}  // namespace keelson::sim
