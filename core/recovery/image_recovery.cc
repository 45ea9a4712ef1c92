// Tested by tests/core/node/rollback_test.cc and the storm's part cluster_images.
#include "core/recovery/image_recovery.h"

#include <algorithm>
#include <utility>

namespace keelson::recovery {

namespace {

constexpr Duration kResumeTime = std::chrono::minutes(1);
// A learner may have the newest image, so it gets this many election timeouts to start.
constexpr int kWaitForLearners = 5;
constexpr int kWaitAfterMisfit = 30;

// An older image may not know all groups that its node has joined, so the other replicas are asked.
bool may_await_admission(const Survey& survey, NodeId self) {
  if (!survey.reports().contains(self)) return true;
  const Incarnation own = survey.reports().at(self).incarnation;
  return std::ranges::any_of(survey.groups(), [&](GroupId group) {
    const Replica* const best = survey.best_replica(group);
    const raft::Member* const member = best == nullptr ? nullptr : best->configuration.find(self);
    return survey.is_lost(group) || (member != nullptr && member->incarnation != own);
  });
}

}  // namespace

void ImageRecovery::start() {
  has_news_ = recovery_.is_of_image();
  fiber_.spawn("image recovery", [this] {
    while (true) {
      while (!std::exchange(has_news_, false)) (void)rolled_back_.wait(Deadline::never());
      watch_until_admitted();
      obstacle_.clear();
    }
  });
}

void ImageRecovery::on_rolled_back() {
  has_news_ = true;
  rolled_back_.notify_one();
}

void ImageRecovery::watch_until_admitted() {
  ResumePlan seen;
  Instant due;
  while (true) {
    env_.scheduler.sleep_for(election_timeout_ / 2);
    const Survey survey = recovery_.survey(Deadline::never());
    if (!may_await_admission(survey, self_)) return;
    const Result<ResumePlan> plan = plan_resuming(survey);
    // The reports are not of one moment, so a plan counts only when two surveys agree on it.
    if (!plan || *plan != seen) {
      seen = plan ? *plan : ResumePlan();
      due = env_.clock.now() + (seen.absent.empty() ? 0 : kWaitForLearners) * election_timeout_;
      note_obstacle(plan ? "" : plan.error().message);
      continue;
    }
    if (seen.groups.empty()) note_obstacle("");
    if (seen.runner != self_ || env_.clock.now() < due) continue;
    const Result<void> done = resume(seen);
    note_obstacle(done ? "" : done.error().message);
    // Images that do not fit are tried again seldom, or when a machine has stopped or started.
    const bool do_not_fit = !done && done.error().code == ErrorCode::corrupt;
    if (do_not_fit) due = env_.clock.now() + kWaitAfterMisfit * election_timeout_;
    if (done) seen = {};
  }
}

Result<void> ImageRecovery::resume(const ResumePlan& plan) {
  TRY(const std::vector<Recovered> groups,
      recovery_.resume(plan.groups, plan.absent, Deadline::in(env_.clock, kResumeTime)));
  for (const Recovered& group : groups) {
    SOMETIMES(env_.marks, "recovery: went on from images by itself");
    env_.log.event("recovery", to_string(group.group) + " goes on from the newest image, that of " +
                                   to_string(group.node));
  }
  return {};
}

void ImageRecovery::note_obstacle(const std::string& text) {
  if (std::exchange(obstacle_, text) == text || text.empty()) return;
  env_.log.event("recovery", "does not go on from the images by itself: " + text);
}

}  // namespace keelson::recovery
