// Tested by tests/scenarios/script_test.cc.
#include "scenarios/node/requests/job_holds.h"

#include "scenarios/node/requests/client.h"

namespace keelson::scenarios::requests {

namespace {

constexpr Duration kJobHoldPoll = std::chrono::milliseconds(10);
// With small knobs, a job gives up a step after half a second.
constexpr Duration kUnnoticedHold = std::chrono::milliseconds(300);
// A node follows a leap once its peers' pings have shown it, and refuses signatures until then.
constexpr Duration kLeapIsKnownAfter = std::chrono::milliseconds(140);

constexpr Text kFibersOfVisibleJobs =
    "s3 lifecycle|dynamodb janitor|dynamodb backfill|sqs redrive|removal";
constexpr Text kFibersOfOtherJobs = "s3 collector|sqs job|event mover|event sweeper";

// A job that waited at its garbage, or at a note of its progress, would never reach a client's row.
bool may_be_noticed(Text fiber, const kv::Batch& batch) {
  if (fiber == "dynamodb backfill" || fiber == "sqs redrive") return true;
  if (!is_among(fiber, kFibersOfVisibleJobs) || batch.conditions.empty()) return false;
  const bool is_note =
      batch.conditions.size() == 1 && batch.mutations.size() == 1 && batch.mutations[0].value;
  return !is_note && !Text(batch.conditions[0].site.file).ends_with("/janitor.cc");
}

}  // namespace

void JobHolds::maybe_hold(std::size_t node, Scheduler& scheduler, const kv::Batch& batch) {
  const Text fiber = Fiber::current()->name();
  if (!is_among(fiber, kFibersOfVisibleJobs) && !is_among(fiber, kFibersOfOtherJobs)) return;
  if (mode_ == Mode::some && chance_.chance(500'000)) {
    const sim::TrueTime end = world_.now() + kUnnoticedHold;
    while (mode_ == Mode::some && world_.now() < end) scheduler.sleep_for(kJobHoldPoll);
  }
  if (!may_be_noticed(fiber, batch)) return;
  for (; mode_ == Mode::all; scheduler.sleep_for(kJobHoldPoll)) holder_ = node;
}

// --- the client's side ---

void Client::let_jobs_lag(JobHolds& holds) {
  job_holds_ = &holds;
  for (const Operation* const each : std::vector(operations_)) {
    if ((each->needs & Operation::kStartsJob) != 0) operations_.push_back(each);
  }
}

void Client::set_job_holds(JobHolds::Mode mode) {
  if (job_holds_ != nullptr) job_holds_->set_mode(mode);
}

bool Client::overtake_job(const char* job, int writes_max, const RequestFilter& admits) {
  if (!await_held_job()) return false;
  // A node lets the writers of an item take turns, so a rival needs another one.
  sender_->keep_to(1 + job_holds_->holder() % options_.nodes);
  const bool has_written = run_rivals_of_job(writes_max, admits);
  if (hold_ == nullptr) sender_->keep_to(tours::Conduct().node);
  if (has_written) report_.reached(job);
  return has_written;
}

bool Client::await_held_job() {
  if (job_holds_ == nullptr || job_holds_->mode() != JobHolds::Mode::all) return false;
  const sim::TrueTime limit = world_.now() + 5 * kJobInterval;
  while (job_holds_->holder() == 0 && world_.now() < limit) env_.scheduler.sleep_for(kJobHoldPoll);
  return job_holds_->holder() != 0;
}

// Most draws are not admitted. They cost little, because nothing is sent.
bool Client::run_rivals_of_job(int writes_max, const RequestFilter& admits) {
  constexpr int kDrawsMax = 600;
  auto own_dice = std::exchange(dice_, std::make_unique<Dice>(seed_ + 1));
  const Caller own_caller = std::exchange(caller_, {});
  const sim::TrueTime end = world_.now() + kUnnoticedHold;
  while (world_.now() < leapt_at_ + kLeapIsKnownAfter) env_.scheduler.sleep_for(kJobHoldPoll);
  const std::int64_t before = writes_served_;
  admits_ = admits;
  for (int draw = 0; draw < kDrawsMax && writes_served_ - before < writes_max; ++draw) {
    const Operation& rival = *operations_[dice_->below(operations_.size())];
    if (rival.needs == Operation::kNothing && world_.now() < end) rival.run(*this);
  }
  admits_ = nullptr;
  caller_ = own_caller;
  dice_ = std::move(own_dice);
  return writes_served_ > before;
}

}  // namespace keelson::scenarios::requests
