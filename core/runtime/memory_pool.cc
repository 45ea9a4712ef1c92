// Tested by tests/core/runtime/memory_pool_test.cc.
#include "core/runtime/memory_pool.h"

#include <algorithm>

namespace keelson {

// Lives on the stack of the fiber that waits, and leaves the queue with it.
struct MemoryPool::Waiter {
  Waiter(Share& its_share, std::size_t wanted) : share(its_share), bytes(wanted) {
    share.pool_.waiters_.push_back(this);
  }
  ~Waiter() {
    if (granted.is_set()) return;
    share.pool_.waiters_.remove(this);
    share.pool_.serve_waiters();
  }
  Waiter(const Waiter&) = delete;
  Waiter& operator=(const Waiter&) = delete;

  Share& share;
  const std::size_t bytes;
  Event granted{share.pool_.scheduler_};
};

bool MemoryPool::Share::try_grow_to(std::size_t bytes) {
  return pool_.grant(*this, bytes, /*is_next=*/pool_.waiters_.empty());
}

bool MemoryPool::Share::grow_to(std::size_t bytes, Deadline deadline) {
  return try_grow_to(bytes) || Waiter(*this, bytes).granted.wait(deadline);
}

// A share that holds bytes does not queue, because it frees them only when its work is done.
bool MemoryPool::grant(Share& share, std::size_t bytes, bool is_next) {
  bytes = std::min(bytes, bytes_max_ / 2);
  if (bytes <= share.bytes_) return true;
  const std::size_t used = bytes_used_ - share.bytes_ + bytes;
  if (share.bytes_ == 0 && (!is_next || used > bytes_max_)) return false;
  if (used > bytes_max_) {
    if (overdrawn_ != nullptr && overdrawn_ != &share) return false;
    overdrawn_ = &share;
  }
  bytes_used_ = used;
  share.bytes_ = bytes;
  return true;
}

void MemoryPool::take_back(Share& share, std::size_t bytes_left) {
  CHECK(share.bytes_ <= bytes_used_);
  bytes_used_ -= share.bytes_ - bytes_left;
  share.bytes_ = bytes_left;
  if (bytes_left == 0 && overdrawn_ == &share) overdrawn_ = nullptr;
  serve_waiters();
}

// Work that has begun comes first. Otherwise new work would take each byte that becomes free.
void MemoryPool::serve_waiters() {
  bool is_next = true;
  for (const bool has_begun : {true, false}) {
    for (auto next = waiters_.begin(); next != waiters_.end();) {
      const auto place = next++;
      Waiter& waiter = **place;
      if ((waiter.share.bytes_ > 0) != has_begun) continue;
      if (grant(waiter.share, waiter.bytes, is_next)) {
        waiter.granted.set();
        waiters_.erase(place);
      } else {
        is_next = false;
      }
    }
  }
}

}  // namespace keelson
