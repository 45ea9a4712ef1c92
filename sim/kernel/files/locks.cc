// Tested by tests/sim/kernel/both/locks_checks.py and random_files.py.
#include "sim/kernel/files/locks.h"

#include <algorithm>

#include "core/base/check.h"

namespace keelson::packaged {

const FileLock* FileLocks::conflict(const FileLock& wanted) const {
  const bool is_flock = wanted.owner.kind == LockOwner::Kind::flock;
  for (const FileLock& held : locks_) {
    if (held.owner != wanted.owner && (held.owner.kind == LockOwner::Kind::flock) == is_flock &&
        held.range.overlaps(wanted.range) && (held.is_exclusive || wanted.is_exclusive)) {
      return &held;
    }
  }
  return nullptr;
}

bool FileLocks::holds(const FileLock& lock) const {
  return std::ranges::any_of(locks_, [&](const FileLock& held) {
    return held.owner == lock.owner && held.range == lock.range &&
           held.is_exclusive == lock.is_exclusive;
  });
}

void FileLocks::set(FileLock lock) {
  CHECK(lock.range.begin < lock.range.end && conflict(lock) == nullptr);
  const auto first = std::ranges::find(locks_, lock.owner, &FileLock::owner) - locks_.begin();
  for (const FileLock& held : locks_) {
    if (held.owner == lock.owner && held.is_exclusive == lock.is_exclusive &&
        held.range.begin <= lock.range.end && lock.range.begin <= held.range.end) {
      lock.range = {std::min(lock.range.begin, held.range.begin),
                    std::max(lock.range.end, held.range.end)};
    }
  }
  release(lock.owner, lock.range);
  auto place = locks_.begin() + first;
  while (place != locks_.end() && place->owner == lock.owner &&
         place->range.begin < lock.range.begin) {
    ++place;
  }
  locks_.insert(place, lock);
}

bool FileLocks::release(LockOwner owner, sim::ByteRange range) {
  const auto is_touched = [&](const FileLock& held) {
    return held.owner == owner && held.range.overlaps(range);
  };
  if (std::ranges::none_of(locks_, is_touched)) return false;
  std::vector<FileLock> kept;
  for (const FileLock& held : locks_) {
    if (!is_touched(held)) {
      kept.push_back(held);
      continue;
    }
    if (held.range.begin < range.begin) {
      kept.push_back({owner, {held.range.begin, range.begin}, held.is_exclusive});
    }
    if (range.end < held.range.end) {
      kept.push_back({owner, {range.end, held.range.end}, held.is_exclusive});
    }
  }
  locks_ = std::move(kept);
  return true;
}

}  // namespace keelson::packaged
