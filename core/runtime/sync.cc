// Tested by tests/core/runtime/scheduler_test.cc and tests/conformance/scheduler_properties.cc.
#include "core/runtime/sync.h"

#include "core/runtime/waiting_fiber.h"

namespace keelson {

// Lives on the stack of the fiber that waits, and leaves the queue with it, however it leaves.
// Once notified, it must not touch the queue, which may be destroyed before the fiber runs.
struct WaitQueue::Waiter {
  Waiter(WaitQueue& q, Deadline deadline)
      : queue(q), scheduler(q.scheduler_), fiber(waiting_fiber(Fiber::current())) {
    previous = queue.last_;
    (previous != nullptr ? previous->next : queue.first_) = this;
    queue.last_ = this;
    if (!deadline.is_never()) scheduler.arm(timer, deadline.at, fiber);
  }
  ~Waiter() {
    if (!notified) queue.unlink(*this);
    scheduler.disarm(timer);
  }

  WaitQueue& queue;
  Scheduler& scheduler;
  Fiber& fiber;
  Timer timer;
  Waiter* previous = nullptr;
  Waiter* next = nullptr;
  bool notified = false;
};

void WaitQueue::unlink(Waiter& waiter) {
  (waiter.previous != nullptr ? waiter.previous->next : first_) = waiter.next;
  (waiter.next != nullptr ? waiter.next->previous : last_) = waiter.previous;
}

// The waiter needs a frame of its own, because the caller's frame may be abandoned.
[[gnu::noinline]] bool WaitQueue::wait(Deadline deadline, SourceLine site) {
  Waiter waiter(*this, deadline);
  while (!waiter.notified) {
    if (!deadline.is_never() && scheduler_.clock().now() >= deadline.at) return false;
    scheduler_.park();
  }
  waiter.scheduler.pass_wait(site);
  return true;
}

void WaitQueue::notify_one() {
  if (first_ == nullptr) return;
  Waiter& waiter = *first_;
  unlink(waiter);
  waiter.notified = true;
  scheduler_.wake(waiter.fiber);
}

void WaitQueue::notify_all() {
  while (first_ != nullptr) notify_one();
}

}  // namespace keelson
