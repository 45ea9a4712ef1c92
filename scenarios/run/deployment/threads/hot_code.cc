// Tested by tests/tools/test_hot_code.py.
#include "scenarios/run/deployment/threads/hot_code.h"

#include <algorithm>
#include <utility>

namespace keelson::programs {

namespace {

constexpr std::uint64_t kVisitsOfLongBurst = 24;
constexpr std::size_t kMaxListedBursts = 100'000;

}  // namespace

std::uint64_t HotCode::add_place(const FreshStart& place, bool is_always_start) {
  end_bursts();
  if (std::exchange(has_run_hot_, false) || is_always_start) starts_.push_back(place);
  places_.push_back(place);
  return places_.size() - 1;
}

void HotCode::on_visits(const packaged::WatchedThread& thread, std::uint64_t label,
                        std::uint64_t visits) {
  if (std::exchange(lengths_at_, thread.now) != thread.now) lengths_.clear();
  const Key key(thread.process.id, label);
  Burst& burst = bursts_[key];
  if (std::exchange(burst.thread, thread.id) != thread.id) end_burst(key);
  const std::uint64_t before = std::exchange(burst.last, visits);
  // A new thread brings a slow place some visits of its own.
  constexpr std::uint64_t kVisitsOfNewThread = 4;
  if (thread.id > burst.newest_thread) {
    burst.newest_thread = thread.id;
    burst.after = std::min(visits, burst.after + kVisitsOfNewThread);
  }
  if (visits >= burst.after + kVisitsOfLongBurst) long_bursts_.insert(key);
  if (visits >= before + kVisitsOfLongBurst) end_burst(key);
}

void HotCode::end_bursts() {
  while (!long_bursts_.empty()) end_burst(*long_bursts_.begin());
}

// The places of one loop have bursts of the same length, and one of them is enough.
void HotCode::end_burst(Key key) {
  if (long_bursts_.erase(key) == 0) return;
  has_run_hot_ = true;
  Burst& burst = bursts_.at(key);
  const std::uint64_t length = burst.last - std::exchange(burst.after, burst.last);
  if (!lengths_.insert(length).second || starts_.size() >= kMaxListedBursts) return;
  starts_.emplace_back(places_.at(key.second)).visit = burst.last;
}

}  // namespace keelson::programs
