// Tested by tests/core/runtime/scheduler_test.cc.
#include "core/runtime/scheduler.h"

#include <utility>

#include "core/base/check.h"
#include "core/runtime/task_group.h"
#include "core/runtime/unwinding.h"
#include "core/runtime/waiting_fiber.h"

namespace keelson {

Scheduler::Scheduler(const Clock& clock, StackPool& stacks, SchedulePolicy* policy)
    : clock_(clock), stacks_(stacks), policy_(policy), ready_ring_(16) {}

Scheduler::~Scheduler() {
  kill_all();
  CHECK(timers_.empty());
}

void Scheduler::run_ready() {
  // Under load the stacks of waiting fibers do not stay in the processor's cache. A long queue is
  // the sign of that. A policy may pick any fiber, so the next one is not known then.
  constexpr std::size_t kManyFibers = 16;
  bool are_many = false;
  while (ready_count_ > 0 && !halted_) {
    are_many = are_many || ready_count_ > kManyFibers;
    Fiber& fiber = take_next_ready();
    if (are_many && policy_ == nullptr) prefetch_next_ready();
    fiber.resume();
    if (fiber.ended()) forget(fiber);
  }
}

// The Fiber object says where its stack is, so the object is fetched one turn earlier.
void Scheduler::prefetch_next_ready() const {
  if (ready_count_ > 0) ready_ring_[ready_head_]->prefetch_stack();
  if (ready_count_ > 1) {
    const Fiber& after_next = *ready_ring_[(ready_head_ + 1) & (ready_ring_.size() - 1)];
    __builtin_prefetch(&after_next.stack_);
    __builtin_prefetch(&after_next.deepest_suspend_);
    __builtin_prefetch(&after_next.in_ready_queue_);
  }
}

Fiber& Scheduler::take_next_ready() {
  const std::size_t mask = ready_ring_.size() - 1;
  std::size_t position = 0;
  if (policy_ != nullptr && ready_count_ > 1) {
    position = policy_->pick(ready_count_);
    CHECK(position < ready_count_);
  }
  Fiber* const chosen = ready_ring_[(ready_head_ + position) & mask];
  // Those before the chosen one move up; the order of the rest stays.
  for (std::size_t i = position; i > 0; --i) {
    ready_ring_[(ready_head_ + i) & mask] = ready_ring_[(ready_head_ + i - 1) & mask];
  }
  ready_head_ = (ready_head_ + 1) & mask;
  --ready_count_;
  chosen->in_ready_queue_ = false;
  return *chosen;
}

void Scheduler::wake(Fiber& fiber) {
  if (fiber.in_ready_queue_ || fiber.ended()) return;
  if (ready_count_ == ready_ring_.size()) {
    std::vector<Fiber*> larger(ready_ring_.size() * 2);
    for (std::size_t i = 0; i < ready_count_; ++i) {
      larger[i] = ready_ring_[(ready_head_ + i) & (ready_ring_.size() - 1)];
    }
    ready_ring_ = std::move(larger);
    ready_head_ = 0;
  }
  ready_ring_[(ready_head_ + ready_count_) & (ready_ring_.size() - 1)] = &fiber;
  ++ready_count_;
  fiber.in_ready_queue_ = true;
}

void Scheduler::remove_from_ready(Fiber& fiber) {
  if (!fiber.in_ready_queue_) return;
  const std::size_t mask = ready_ring_.size() - 1;
  std::size_t kept = 0;
  for (std::size_t i = 0; i < ready_count_; ++i) {
    Fiber* const each = ready_ring_[(ready_head_ + i) & mask];
    if (each != &fiber) ready_ring_[(ready_head_ + kept++) & mask] = each;
  }
  CHECK(kept + 1 == ready_count_);
  ready_count_ = kept;
  fiber.in_ready_queue_ = false;
}

Fiber& Scheduler::spawn(std::string name, Task body) {
  auto* fiber = new Fiber(stacks_, std::move(name), std::move(body));
  fiber->older_ = youngest_;
  if (youngest_ != nullptr) youngest_->younger_ = fiber;
  youngest_ = fiber;
  ++fiber_count_;
  wake(*fiber);
  return *fiber;
}

void Scheduler::forget(Fiber& fiber) {
  CHECK(fiber.ended());
  if (fiber.group_ != nullptr) fiber.group_->let_go(fiber);  // Its stack was not unwound.
  remove_from_ready(fiber);
  if (fiber.older_ != nullptr) fiber.older_->younger_ = fiber.younger_;
  if (fiber.younger_ != nullptr) fiber.younger_->older_ = fiber.older_;
  if (youngest_ == &fiber) youngest_ = fiber.older_;
  --fiber_count_;
  delete &fiber;
}

void Scheduler::kill(Fiber& fiber) {
  // One that never ran has nothing that would let go of its group.
  if (fiber.group_ != nullptr && fiber.state_ == Fiber::State::fresh) fiber.group_->let_go(fiber);
  if (halted_) {
    Unwinding::let_die(fiber);
  } else {
    Unwinding::cancel(fiber);
  }
  if (fiber.ended()) return forget(fiber);

  // One of its destructors waits. It may refer to the caller's objects, so the caller waits too.
  if (Fiber::current() == nullptr) {
    Unwinding::refuse(fiber, "a destructor waits, so only another fiber can cancel it");
  }
  if (fiber.group_ != nullptr) fiber.group_->let_go(fiber);
  TaskGroup ending(*this);
  ending.fibers_ = {&fiber};
  fiber.group_ = &ending;
  fiber.group_slot_ = 0;
  (void)ending.join(Deadline::never());
}

void Scheduler::kill_all() {
  const bool was_halted = std::exchange(halted_, true);
  while (youngest_ != nullptr) kill(*youngest_);
  halted_ = was_halted;
}

void Scheduler::yield() {
  wake(waiting_fiber(Fiber::current()));
  Fiber::suspend();
}

void Scheduler::park() { Fiber::suspend(); }

namespace {

// Disarms when the wait is over, also when it is over because the fiber is being killed.
class ArmedTimer {
 public:
  ArmedTimer(Scheduler& scheduler, Instant at) : scheduler_(scheduler) {
    scheduler_.arm(timer_, at, waiting_fiber(Fiber::current()));
  }
  ~ArmedTimer() { scheduler_.disarm(timer_); }

 private:
  Scheduler& scheduler_;
  Timer timer_;
};

}  // namespace

// The timer needs a frame of its own, because the caller's frame may be abandoned.
[[gnu::noinline]] void Scheduler::sleep_until(Instant wake_at) {
  const ArmedTimer armed(*this, wake_at);
  while (clock_.now() < wake_at) park();
}

std::optional<Instant> Scheduler::next_timer() const {
  if (timers_.empty()) return std::nullopt;
  return timers_.front().at;
}

void Scheduler::fire_timers() {
  const Instant now = clock_.now();
  while (!timers_.empty() && timers_.front().at <= now) {
    Timer& due = *timers_.front().timer;
    Fiber& fiber = *due.fiber_;
    disarm(due);
    wake(fiber);
  }
}

bool Scheduler::earlier(const Armed& a, const Armed& b) {
  return a.at != b.at ? a.at < b.at : a.sequence < b.sequence;
}

void Scheduler::place(const Armed& armed, std::size_t index) {
  timers_[index] = armed;
  armed.timer->heap_index_ = index;
}

std::size_t Scheduler::sift_up(const Armed& armed, std::size_t index) {
  while (index > 0) {
    const std::size_t parent = (index - 1) / 2;
    if (!earlier(armed, timers_[parent])) break;
    place(timers_[parent], index);
    index = parent;
  }
  return index;
}

std::size_t Scheduler::sift_down(const Armed& armed, std::size_t index) {
  while (true) {
    std::size_t child = 2 * index + 1;
    if (child >= timers_.size()) break;
    if (child + 1 < timers_.size() && earlier(timers_[child + 1], timers_[child])) ++child;
    if (!earlier(timers_[child], armed)) break;
    place(timers_[child], index);
    index = child;
  }
  return index;
}

void Scheduler::arm(Timer& timer, Instant at, Fiber& fiber) {
  CHECK(timer.heap_index_ == Timer::kUnarmed);
  timer.fiber_ = &fiber;
  const Armed armed{.at = at, .sequence = next_timer_sequence_++, .timer = &timer};
  timers_.push_back(armed);
  place(armed, sift_up(armed, timers_.size() - 1));
}

void Scheduler::disarm(Timer& timer) {
  if (timer.heap_index_ == Timer::kUnarmed) return;
  const std::size_t index = std::exchange(timer.heap_index_, Timer::kUnarmed);
  const Armed last = timers_.back();
  timers_.pop_back();
  if (last.timer == &timer) return;
  place(last, sift_down(last, sift_up(last, index)));
}

}  // namespace keelson
