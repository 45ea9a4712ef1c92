// Tested by tests/core/node/rollback_test.cc, damage_table_test.cc and damage_merge_test.cc.
#include "core/recovery/watcher.h"

#include <algorithm>
#include <utility>

#include "core/state/set_aside_state.h"
#include "core/state/state_damage.h"

namespace keelson::recovery {

namespace {

constexpr Duration kRecoveryTime = std::chrono::minutes(1);
// A learner may have the newest image, so it gets this many election timeouts to start.
constexpr int kWaitForLearners = 5;
constexpr int kWaitAfterMisfit = 30;

// An older image may not know all groups that its node has joined, so the other replicas are asked.
bool may_await_admission(const Survey& survey, NodeId self) {
  if (!survey.reports().contains(self)) return true;
  const Incarnation own = survey.reports().at(self).incarnation;
  return std::ranges::any_of(survey.groups(), [&](GroupId group) {
    const Replica* const best = survey.best_replica(group);
    // A new group that has no data yet may still name the old data directories.
    if (best == nullptr || survey.is_lost(group)) return true;
    const raft::Member* const member = best->configuration.find(self);
    return member != nullptr && member->incarnation != own;
  });
}

}  // namespace

void Watcher::start() {
  awaits_admission_ = recovery_.is_of_image();
  fibers_.spawn("news of damage", [this] {
    for (;; news_.notify_one()) state_.damage().wait(Deadline::never());
  });
  fibers_.spawn("recovery watcher", [this] {
    while (true) {
      watch();
      obstacle_.clear();
      (void)news_.wait(recovery_.is_of_image() ? Deadline::in(env_.clock, timeout_)
                                               : Deadline::never());
    }
  });
}

void Watcher::on_rolled_back() {
  awaits_admission_ = true;
  news_.notify_one();
}

// The node may add a group only later, whose founders were chosen before the rollback.
bool Watcher::has_reason() const {
  const auto names_old_directory = [this](GroupId group) {
    const raft::Raft& core = raft_.core(group);
    const raft::Member* const self = core.configuration().find(self_);
    return self != nullptr && self->incarnation != core.incarnation() && !core.is_removed() &&
           !core.needs_snapshot();
  };
  return awaits_admission_ || state_.set_aside_state().is_kept() ||
         !state_.damage().groups().empty() ||
         (recovery_.is_of_image() && std::ranges::any_of(raft_.groups(), names_old_directory));
}

void Watcher::watch() {
  Plan seen;
  std::size_t answers = 0;
  Instant due;
  Duration pause{};
  while (has_reason()) {
    env_.scheduler.sleep_for(timeout_ / 2);
    const bool was_waiting = std::exchange(awaits_admission_, false);
    // An examination reads all rows, so it is only asked for if nothing else is in the way.
    const Survey survey = recovery_.survey(Deadline::never(), /*examines=*/seen.runner != NodeId());
    if (was_waiting && may_await_admission(survey, self_)) awaits_admission_ = true;
    const Plan last = std::exchange(seen, plan(survey, {.is_unasked = true}));
    // The reports are not of one moment, so a plan counts only when two surveys agree on it.
    if (std::exchange(answers, survey.reports().size()) != survey.reports().size() ||
        seen.ids() != last.ids() || seen.silent != last.silent || seen.runner != last.runner) {
      due = env_.clock.now() + (seen.silent.empty() ? 0 : kWaitForLearners) * timeout_;
      pause = timeout_ / 4;
    } else if (seen.obstacle || seen.runner != self_) {
      note_obstacle(seen.obstacle && !seen.groups.empty() ? seen.obstacle->message : "");
    } else if (env_.clock.now() >= due) {
      pause = attempt(seen, pause);
      due = env_.clock.now() + pause;
    }
  }
}

// Returns the pause before the same plan is tried again.
Duration Watcher::attempt(const Plan& planned, Duration last_pause) {
  CHECK(!planned.obstacle && planned.runner == self_);
  const auto done =
      recovery_.resume(planned.ids(), planned.silent, Deadline::in(env_.clock, kRecoveryTime));
  note_obstacle(done ? "" : done.error().message);
  if (!done) {
    // Each attempt after damage reads all rows.
    const bool would_lose = done.error().code == ErrorCode::corrupt;
    if (planned.rooms.empty()) return (would_lose ? kWaitAfterMisfit : 0) * timeout_;
    return would_lose ? 10 * kRecoveryTime : std::min(2 * last_pause, kRecoveryTime);
  }
  if (!planned.is_of_images) {
    SOMETIMES(env_.marks, "recovery: ran by itself");
    env_.log.event("recovery", "has merged the damaged replicas, and nothing is lost");
    return timeout_;
  }
  for (const Recovered& group : *done) {
    SOMETIMES(env_.marks, "recovery: went on from images by itself");
    env_.log.event("recovery", to_string(group.group) + " goes on from the newest image, that of " +
                                   to_string(group.node));
  }
  return timeout_;
}

void Watcher::note_obstacle(const std::string& text) {
  if (std::exchange(obstacle_, text) == text || text.empty()) return;
  env_.log.event("recovery", "does not recover by itself: " + text);
}

}  // namespace keelson::recovery
