// Tested by tests/sim/world_test.cc.
#include "sim/event_queue.h"

#include <algorithm>

#include "core/base/check.h"

namespace keelson::sim {

namespace {

constexpr std::size_t kArity = 4;
constexpr std::size_t kSoonMax = 16;

bool earlier(const ScheduledEvent& a, const ScheduledEvent& b) {
  return a.at != b.at ? a.at < b.at : a.sequence < b.sequence;
}

}  // namespace

void EventQueue::schedule(TrueTime at, EventTarget& target, std::uint64_t argument) {
  CHECK(at >= now_);
  const ScheduledEvent event{at, next_sequence_++, &target, argument};
  // The new event has the highest sequence, so it comes after all others of its time.
  if (!heap_.empty() && at >= heap_.front().at) return push_to_heap(event);
  soon_.push_back(event);
  auto hole = soon_.end() - 1;
  for (; hole != soon_.begin() && hole[-1].at <= at; --hole) *hole = hole[-1];
  *hole = event;
  if (soon_.size() <= kSoonMax) return;
  push_to_heap(soon_.front());
  soon_.erase(soon_.begin());
}

ScheduledEvent EventQueue::take_next() {
  CHECK(!empty());
  if (soon_.empty()) {
    // The further away the heap's first event is, the more new events stay out of the heap.
    soon_.resize(std::min(heap_.size(), kSoonMax / 2));
    std::generate(soon_.rbegin(), soon_.rend(), [this] { return pop_from_heap(); });
  }
  const ScheduledEvent next = soon_.back();
  soon_.pop_back();
  CHECK(next.at >= now_);
  now_ = next.at;
  ++taken_;
  return next;
}

void EventQueue::push_to_heap(const ScheduledEvent& event) {
  std::size_t hole = heap_.size();
  heap_.push_back(event);
  while (hole > 0) {
    const std::size_t parent = (hole - 1) / kArity;
    if (!earlier(event, heap_[parent])) break;
    heap_[hole] = heap_[parent];
    hole = parent;
  }
  heap_[hole] = event;
}

ScheduledEvent EventQueue::pop_from_heap() {
  const ScheduledEvent next = heap_.front();
  const ScheduledEvent last = heap_.back();
  heap_.pop_back();
  const std::size_t size = heap_.size();
  std::size_t hole = 0;
  while (size > 0) {
    const std::size_t first_child = kArity * hole + 1;
    if (first_child >= size) break;
    const std::size_t end = first_child + kArity < size ? first_child + kArity : size;
    std::size_t least = first_child;
    for (std::size_t child = first_child + 1; child < end; ++child) {
      if (earlier(heap_[child], heap_[least])) least = child;
    }
    if (!earlier(heap_[least], last)) break;
    heap_[hole] = heap_[least];
    hole = least;
  }
  if (size > 0) heap_[hole] = last;
  return next;
}

void EventQueue::advance_to(TrueTime time) {
  CHECK(time >= now_);
  CHECK(empty() || time <= next_time());
  now_ = time;
}

}  // namespace keelson::sim
