// Tested by tests/core/date/three_clocks_test.cc, and the storm's part slow_start.
#include "core/date/doubts.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "core/date/dates.h"
#include "core/kv/full_disk.h"

namespace keelson::date {

namespace {

constexpr std::size_t kDoubtsMax = 32;
constexpr std::int64_t kNoTimeMs =
    86'400'000;  // It begins at 0, and only a ceiling brings the date.
constexpr std::int64_t kRenewalMs = Doubt::kCoversMs / 3;
// An object gets its date a moment before it is written.
constexpr std::int64_t kDatedBeforeMs = 60'000;

std::int64_t bounded(std::int64_t ms) {
  return std::min(ms, WallBounds::kUnbounded);
}

// The result covers both, and the stamps between them.
void join_nearest(std::vector<Doubt>& doubts) {
  auto nearest = doubts.begin();
  const auto distance = [](auto first) { return (first + 1)->seen_ms - first->seen_ms; };
  for (auto each = nearest; each + 2 < doubts.end(); ++each) {
    if (distance(each) < distance(nearest)) nearest = each;
  }
  const Doubt next = *(nearest + 1);
  nearest->from_ms = std::min(nearest->from_ms, next.from_ms);
  nearest->dates_from_ms = std::min(nearest->dates_from_ms, next.dates_from_ms);
  nearest->end_ms = std::max(nearest->end_ms, next.end_ms);
  doubts.erase(nearest + 1);
}

// Returns what covers the dates that were given in a doubt, but no stamp.
std::optional<Doubt> doubt_of_dates(std::optional<Doubt> doubt) {
  if (!doubt || doubt->dates_from_ms == Doubt::kNoDates) return std::nullopt;
  doubt->from_ms = WallBounds::kUnbounded;
  return doubt;
}

bool covers_dates(const std::optional<Doubt>& doubt, const std::optional<Doubt>& dated) {
  if (!dated) return true;
  return doubt && doubt->dates_from_ms <= dated->dates_from_ms + kDatedBeforeMs / 2 &&
         dated->seen_ms <= doubt->seen_ms + Doubt::kCoversMs;
}

std::string span_text(std::int64_t ms) {
  const std::int64_t minutes = ms / 60'000;
  if (minutes < 120) return fmt::format("{} min", minutes);
  return minutes / 60 < 48 ? fmt::format("{} hours", minutes / 60)
                           : fmt::format("{} days", (minutes / 60 + 12) / 24);
}

}  // namespace

std::optional<Doubt> present_doubt(const Clock& clock, kv::Timestamp log) {
  const std::int64_t log_ms = kv::ms_of(log);
  const std::int64_t latest_ms = at_the_latest(clock);
  // A new cluster's log has no time yet. Its first stamp will have the date.
  const std::int64_t next_stamp_ms = log_ms < kNoTimeMs ? for_log(clock) : log_ms;
  if (latest_ms <= next_stamp_ms + kLeapMs) return std::nullopt;
  const std::int64_t stamp_ms = to_stamp(clock, log);
  const bool may_be_early = clock.wall_bounds().latest_ms > stamp_ms + kLeapMs;
  return Doubt{.from_ms = log_ms,
               .dates_from_ms = may_be_early ? stamp_ms - kDatedBeforeMs : Doubt::kNoDates,
               .seen_ms = log_ms,
               .end_ms = bounded(latest_ms + Doubt::kCoversMs)};
}

void add_doubt(std::vector<Doubt>& doubts, const Doubt& present) {
  const auto is_over = [&present](const Doubt& doubt) {
    return present.seen_ms > std::min(doubt.seen_ms + Doubt::kCoversMs, doubt.end_ms);
  };
  if (doubts.empty() || is_over(doubts.back())) {
    doubts.push_back(present);
    if (doubts.size() > kDoubtsMax) join_nearest(doubts);
    return;
  }
  Doubt& last = doubts.back();
  const std::int64_t passed_ms = std::max<std::int64_t>(0, present.seen_ms - last.seen_ms);
  last.from_ms = std::min(last.from_ms, present.from_ms);
  last.dates_from_ms = std::min(last.dates_from_ms, present.dates_from_ms);
  last.seen_ms += passed_ms;
  last.end_ms = std::max(bounded(last.end_ms + passed_ms), present.end_ms);
}

void settle_doubts(std::vector<Doubt>& doubts, std::int64_t now_ms) {
  for (Doubt& doubt : doubts) doubt.end_ms = std::min(doubt.end_ms, now_ms);
  std::erase_if(doubts, [](const Doubt& doubt) { return doubt.end_ms <= doubt.seen_ms + kLeapMs; });
}

std::string describe_hold(const Clock& clock) {
  const WallBounds bounds = clock.wall_bounds();
  const bool has_bound = bounds.latest_ms < WallBounds::kUnbounded;
  const std::int64_t shown_ms = clock.wall_ms();
  const std::int64_t held_ms = (has_bound ? bounds.latest_ms : shown_ms) - bounds.reached_ms;
  if (held_ms < kSmallMs) return {};
  const bool has_witness = shown_ms <= bounds.reached_ms + kLeapMs;
  return fmt::format(
      "Expiry and the end of locks are held back by up to {}, because {}. That ends when a "
      "majority of the machines, and at least two, agree on the date, or when you give the true "
      "time to `keelsonctl confirm-date`.{}",
      span_text(held_ms),
      has_witness ? "the clocks disagree" : "no second clock confirms a leap of the date",
      has_bound ? " A cluster of one machine also trusts a step of its clock that has lasted for "
                  "--clock-step-wait-s."
                : "");
}

Doubts::Doubts(Env& env, kv::Store& store) : env_(env), store_(store), recording_(env.scheduler) {}

Result<void> Doubts::before_write(const kv::Batch& batch, Deadline deadline) {
  if (is_covered(kRenewalMs)) return {};
  const auto has_age = [this](const kv::Mutation& each) { return each.value && each.key != key_; };
  const auto written = std::ranges::find_if(batch.mutations, has_age);
  if (written == batch.mutations.end()) return {};
  // The batch has its dates already. They stay early if the doubt ends while this waits.
  const auto dated = doubt_of_dates(present_doubt(env_.clock, store_.now()));
  // The group of the row may be down, which must not stop the others while the date itself is
  // known. A lone survivor's log makes no leap before a peer or an operator comes.
  const std::int64_t latest_ms = at_the_latest(env_.clock);
  if (latest_ms >= WallBounds::kUnbounded || latest_ms < to_show(env_.clock) + kSmallMs) {
    if (env_.clock.now() < next_attempt_.at) return {};
    const Deadline soon = Deadline::in(env_.clock, (deadline.at - env_.clock.now()) / 4);
    learn_time(written->key, soon);
    if (!record(kRenewalMs, soon, dated) && present_doubt(env_.clock, store_.now()))
      next_attempt_ = Deadline::in(env_.clock, std::chrono::milliseconds(kRenewalMs));
    return {};
  }
  learn_time(written->key, deadline);
  const Result<void> recorded = record(kRenewalMs, deadline, dated);
  if (recorded) return {};
  return Error{ErrorCode::unavailable,
               "the clocks disagree, and that could not be recorded: " + recorded.error().message};
}

void Doubts::tend(const std::function<Result<Row>()>& own_row, Deadline deadline) {
  if (present_doubt(env_.clock, store_.now())) {
    // After an outage, the log follows the date in a moment. Only a write needs a record then.
    const bool will_last = env_.clock.wall_bounds().latest_ms > env_.clock.wall_ms() + kLeapMs ||
                           is_log_held(env_.clock);
    if (!will_last) return;
    if (!recorded_) learn_time(key_, deadline);
    (void)record(2 * kRenewalMs, deadline);
    return;
  }
  recorded_.reset();  // The record may go now, and then covers no later doubt.
  const Result<Row> row = own_row();
  if (row) {
    const std::vector<Doubt> stored = doubts_in(*row);
    std::vector<Doubt> settled = stored;
    settle(settled);
    if (settled == stored) return;
  } else {
    if (env_.clock.now() < next_look_.at) return;
    next_look_ = Deadline::in(env_.clock, std::chrono::milliseconds(kRenewalMs));
  }
  (void)change([this](std::vector<Doubt>& doubts) { settle(doubts); }, deadline);
}

void Doubts::settle(std::vector<Doubt>& doubts) {
  if (!present_doubt(env_.clock, store_.now())) settle_doubts(doubts, at_the_latest(env_.clock));
}

// This node may have heard nothing for a while, or a new leader may have stamped nothing yet. An
// entry that changes no row brings the time of the key's group, which is after all earlier writes.
void Doubts::learn_time(const Bytes& key, Deadline deadline) {
  (void)store_.execute({.token = kv::own_token(env_.random.identifier()), .conditions = {{key}}},
                       deadline);
}

// True if there is no doubt, or its record will cover it for that long. The record of a doubt that
// has ended is forgotten, because the leader drops it from the row.
bool Doubts::is_covered(std::int64_t for_ms) {
  const auto present = present_doubt(env_.clock, store_.now());
  if (!present) {
    recorded_.reset();
    return true;
  }
  return recorded_ && present->seen_ms + for_ms <= recorded_->seen_ms + Doubt::kCoversMs &&
         present->dates_from_ms >= recorded_->dates_from_ms &&
         present->end_ms - Doubt::kCoversMs <= recorded_->end_ms;
}

Result<void> Doubts::record(std::int64_t for_ms, Deadline deadline,
                            const std::optional<Doubt>& dated) {
  const TimedLock::Hold turn = recording_.take(deadline);
  if (!turn) return Error{ErrorCode::timed_out, "the store did not answer"};
  if (is_covered(for_ms) && covers_dates(recorded_, dated)) return {};
  std::optional<Doubt> present;
  const auto add = [&](std::vector<Doubt>& doubts) {
    present = present_doubt(env_.clock, store_.now());
    if (!covers_dates(present, dated)) {
      SOMETIMES(env_.marks, "date: a doubt ended before it was recorded");
      add_doubt(doubts, *dated);
    }
    if (present) add_doubt(doubts, *present);
  };
  TRY(change(add, deadline));
  if (!present) return {};
  SOMETIMES(env_.marks, "date: a doubt was recorded");
  recorded_ = present;
  return {};
}

Result<void> Doubts::change(const std::function<void(std::vector<Doubt>&)>& edit,
                            Deadline deadline) {
  using Kind = kv::Condition::Kind;
  while (env_.clock.now() < deadline.at) {
    TRY(const auto found, store_.get({key_}, deadline));
    const Row& row = found.front();
    const std::vector<Doubt> stored = doubts_in(row);
    std::vector<Doubt> doubts = stored;
    edit(doubts);
    if (doubts == stored) return {};
    kv::Batch batch{
        .token = kv::own_token(env_.random.identifier()),
        .conditions = {{key_, row ? Kind::version_is : Kind::absent, row ? row->version : 0}},
        .mutations = {{key_, doubts.empty() ? std::nullopt : std::optional(encode(doubts))}}};
    kv::allow_on_full_disk(batch);
    TRY(const kv::BatchOutcome outcome, store_.execute(std::move(batch), deadline));
    if (outcome.applied) return {};
  }
  return Error{ErrorCode::timed_out, "other nodes kept changing the row"};
}

}  // namespace keelson::date
