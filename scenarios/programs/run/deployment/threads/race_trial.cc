// Tested by tests/tools/test_race_reports.py.
#include "scenarios/programs/run/deployment/threads/race_trial.h"

#include <algorithm>
#include <utility>

#include "core/runtime/scheduler.h"
#include "scenarios/programs/run/deployment/threads/place_survey.h"
#include "sim/machine.h"

namespace keelson::programs {

void TrialWatcher::on_delay(const PlaceDelay& delay) {
  is_agent_delayed_ = delay.passage.spot.line.number > 0 && !delay.passage.spot.code.file;
  if (trial_.window && trial_.window->delay == delay.id) delay_ = delay;
}

bool TrialWatcher::has_begun(Instant now) const {
  constexpr Duration kDistanceOfMove = std::chrono::microseconds(100);
  if (trial_.moved) return now >= trial_.moved->passage.at - kDistanceOfMove;
  return delay_ && now >= delay_->passage.at + trial_.window->after;
}

// The first round only learns which functions run.
std::uint64_t TrialWatcher::round_for(const packaged::WatchedThread& thread) {
  if (!scope_.may_race(thread)) return 0;
  return has_begun(thread.now) ? 2 : 1;
}

TrialWatcher::Next TrialWatcher::on_visit(packaged::Visit& visit) {
  const packaged::WatchedThread thread = visit.thread();
  if (!functions_.on_visit(visit) || !has_begun(thread.now)) return Next::remove;
  Passage passage{thread.id, visit.task(), thread.now, {visit.code, visit.offset, visit.touch()}};
  passage.spot.line.author = author_at(visit.code, visit.offset);
  const std::optional<Duration> wait =
      pass(thread, name_of_place(visit.code, visit.offset), passage, std::chrono::microseconds(5));
  if (wait > Duration::zero()) visit.hold_for(*wait);
  return wait ? Next::keep : Next::remove;
}

std::optional<Duration> TrialWatcher::on_agent(const packaged::WatchedThread& thread,
                                               const packaged::AgentPlace& place) {
  if (place.is_offer || std::exchange(is_agent_delayed_, false) || !has_begun(thread.now))
    return {};
  // Node's thread goes on with other work meanwhile, and its timers count whole milliseconds.
  const bool is_put_off = is_asynchronous(place) && !trial_.moved;
  const std::uint64_t task = is_put_off ? 0 : thread.id;
  return pass(thread, name_of_place(place), {thread.id, task, thread.now, {.line = place.line}},
              std::chrono::microseconds(is_put_off ? 4000 : 100));
}

std::optional<Duration> TrialWatcher::pass(const packaged::WatchedThread& thread,
                                           const std::string& place, Passage passage,
                                           Duration time_to_wake) {
  constexpr int kMaxVisits = 128, kYields = 12;
  const std::optional<Duration> go_on = Duration::zero();
  const int visits = ++visits_[place];
  if (has_moved_ || visits > kMaxVisits) return std::nullopt;
  if (trial_.moved) {
    has_moved_ = passage.task == trial_.moved->passage.task;
    return has_moved_ ? trial_.moved->length : go_on;
  }
  const RaceTrial::Window& window = *trial_.window;
  if (passage.spot.line.author != packaged::Author::user && !window.has_libraries) return {};
  const Instant end = delay_->passage.at + delay_->length;
  const bool is_over = thread.machine.scheduler().clock().now() >=
                       end + (passage.task == 0 ? time_to_wake / 2 : Duration());
  const int yields = kYields * window.patience;
  time_to_wake *= window.patience;
  if (is_over && (window.free_passages == SIZE_MAX || thread.now > end + yields * time_to_wake)) {
    return std::nullopt;
  }
  if (passage.task == delay_->passage.task || (is_over && passage.task == 0)) return go_on;
  if (!is_over) {
    passage.is_in_hot_loop = visits > kMaxVisits - 2;
    passages_.push_back(passage);
    if (passages_.size() <= window.free_passages) return go_on;
  }
  // The first thread to wait may have a lock that the delayed one needs, so it goes on step by
  // step. The rest stay out of its way, or these steps would be new races.
  if (!yielder_) yielder_ = passage.task;
  const Instant until = passage.task == yielder_ ? end : end + (yields + 1) * time_to_wake;
  return std::max(until - thread.now, Duration::zero()) + time_to_wake;
}

}  // namespace keelson::programs
