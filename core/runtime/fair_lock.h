// FairLock: lets one fiber at a time use something, in the order in which they asked. A fiber that
// releases the lock and asks again at once goes to the back, so a long job starves no request.
#pragma once

#include <boost/intrusive/list.hpp>

#include "core/base/source_line.h"
#include "core/runtime/scheduler.h"

namespace keelson {

class FairLock {
 private:
  // A place in the queue. It also ends if the fiber is killed while it waits.
  struct Place : boost::intrusive::list_base_hook<> {
    explicit Place(FairLock& its_lock) : lock(its_lock) { lock.queue_.push_back(*this); }
    ~Place() {
      const bool had_lock = is_first();
      lock.queue_.erase(lock.queue_.iterator_to(*this));
      if (had_lock && lock.is_held()) lock.scheduler_.wake(*lock.queue_.front().waiter);
    }
    Place(const Place&) = delete;
    Place& operator=(const Place&) = delete;

    bool is_first() const { return &lock.queue_.front() == this; }

    FairLock& lock;
    Fiber* waiter = nullptr;  // Set unless the lock was free.
  };

 public:
  explicit FairLock(Scheduler& scheduler) : scheduler_(scheduler) {}

  // Holds the lock from its construction, which may suspend, to its end.
  class Hold {
   public:
    explicit Hold(FairLock& lock, SourceLine site = SourceLine::here())
        : place_(lock.approached_at(site)) {
      while (!place_.is_first()) {
        place_.waiter = Fiber::current();
        lock.scheduler_.park();
      }
    }

   private:
    mutable Place place_;  // Its neighbours in the queue change it.
  };

  bool is_held() const { return !queue_.empty(); }

 private:
  // Also a free lock counts as a wait, because its caller cannot know that it is free.
  FairLock& approached_at(SourceLine site) {
    scheduler_.pass_wait(site);
    return *this;
  }

  Scheduler& scheduler_;
  boost::intrusive::list<Place, boost::intrusive::constant_time_size<false>> queue_;
};

}  // namespace keelson
