// Tested by tests/sim/disk_image_test.cc.
#include "sim/disk/durable_remains.h"

#include <algorithm>
#include <utility>

#include "core/base/check.h"

namespace keelson::sim {

void DurableRemains::dropped(std::uint64_t offset, BytesView replaced,
                             std::uint64_t seen_size_after) {
  for (const ByteRange part : keep({offset, offset + replaced.size()})) {
    kept_bytes_.write(replaced.substr(part.begin - offset, part.size()), part.begin);
  }
  seen_size_ = seen_size_after;
}

void DurableRemains::dropped_cut(const FileBytes& before, std::uint64_t size) {
  for (const ByteRange part : keep({size, before.size()})) {
    kept_bytes_.take_bytes_of(before, part.begin, part.size());
  }
  seen_size_ = size;
}

void DurableRemains::saved_write(ByteRange range) {
  grow(range.begin);
  forget(range);
  durable_size_ = std::max(durable_size_, range.end);
  seen_size_ = std::max(seen_size_, range.end);
}

void DurableRemains::saved_size(std::uint64_t size) {
  forget({size, UINT64_MAX});
  durable_size_ = std::min(durable_size_, size);
  seen_size_ = std::min(seen_size_, size);
  grow(size);
  seen_size_ = size;
}

void DurableRemains::grow(std::uint64_t size) {
  if (size <= durable_size_) return;
  const std::uint64_t old_size = std::exchange(durable_size_, size);
  const std::uint64_t parted_end = std::min(size, seen_size_);
  keep({old_size, parted_end});
}

std::vector<ByteRange> DurableRemains::keep(ByteRange range) {
  range.end = std::min(range.end, durable_size_);
  if (range.begin >= range.end) return {};
  std::vector<ByteRange> added = {range};
  for (const ByteRange known : kept_.within(range)) subtract(added, known);
  kept_.add(range);
  kept_bytes_.resize(std::max(kept_bytes_.size(), range.end));
  return added;
}

void DurableRemains::forget(ByteRange range) {
  for (const ByteRange part : kept_.within(range)) {
    kept_bytes_.take_bytes_of({}, part.begin, part.size());
  }
  kept_.remove(range);
}

void DurableRemains::put_into(FileBytes& content) const {
  CHECK(content.size() == seen_size_);
  content.resize(durable_size_);
  for (const ByteRange part : kept_.within({0, UINT64_MAX})) {
    CHECK(part.end <= durable_size_);
    content.take_bytes_of(kept_bytes_, part.begin, part.size());
  }
}

}  // namespace keelson::sim
