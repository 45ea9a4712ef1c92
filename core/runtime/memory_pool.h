// MemoryPool: a budget of bytes that fibers share. It only counts, and allocates nothing.
//
// Fibers get their bytes in the order in which they asked. Fibers that hold some and need more
// could wait for each other for ever, so one of them at a time may exceed the budget. No share
// counts more than half of it, so any request can be served, and none has it all.
#pragma once

#include <cstddef>
#include <list>

#include "core/runtime/sync.h"

namespace keelson {

class MemoryPool {
 public:
  MemoryPool(Scheduler& scheduler, std::size_t bytes_max)
      : scheduler_(scheduler), bytes_max_(bytes_max) {}

  // The bytes of one user. The pool outlives it.
  class Share {
   public:
    explicit Share(MemoryPool& pool) : pool_(pool) {}
    ~Share() { shrink_to(0); }
    Share(const Share&) = delete;
    Share& operator=(const Share&) = delete;

    // Both make the share at least this large, or return false and leave it as it is.
    [[nodiscard]] bool try_grow_to(std::size_t bytes);
    [[nodiscard]] bool grow_to(std::size_t bytes, Deadline deadline);
    void shrink_to(std::size_t bytes) {
      if (bytes < bytes_) pool_.take_back(*this, bytes);
    }

   private:
    friend class MemoryPool;

    MemoryPool& pool_;
    std::size_t bytes_ = 0;
  };

  std::size_t bytes_used() const { return bytes_used_; }
  std::size_t waiting() const { return waiters_.size(); }

 private:
  struct Waiter;

  bool grant(Share& share, std::size_t bytes, bool is_next);
  void take_back(Share& share, std::size_t bytes_left);
  void serve_waiters();

  Scheduler& scheduler_;
  const std::size_t bytes_max_;
  std::size_t bytes_used_ = 0;
  const Share* overdrawn_ = nullptr;  // It may exceed the budget until it holds nothing.
  std::list<Waiter*> waiters_;
};

}  // namespace keelson
