// Tested by tests/core/sqs/dead_letters_test.cc.
#include "core/sqs/janitor.h"

#include <algorithm>
#include <utility>

#include "core/aws/bulk_removal.h"
#include "core/sqs/catalogue_watch.h"
#include "core/sqs/message.h"
#include "core/sqs/message_moves.h"
#include "core/sqs/move_tasks.h"
#include "core/sqs/queue_keys.h"
#include "core/sqs/queue_metrics.h"
#include "core/sqs/receive_attempts.h"
#include "core/sqs/sends.h"

namespace keelson::api::sqs {

namespace {

constexpr std::size_t kRowsPerPage = 500;
constexpr Duration kStepTime = std::chrono::seconds(10);

}  // namespace

void Janitor::start() {
  fibers_.spawn("sqs janitor", [this] { run(); });
}

void Janitor::run() {
  Instant next_sweep = context_.clock.now() + context_.options.sweep_interval;
  std::uint64_t seen = 0;
  bool has_looked = false;
  while (true) {
    context_.catalogue.wait(seen, Deadline::in(context_.clock, context_.options.upkeep_interval));
    if (!leadership_.is_leader()) {
      if (std::exchange(has_looked, false)) context_.metrics.set_oldest_ages({});
      context_.scheduler.sleep_for(context_.options.upkeep_interval);
      continue;
    }
    if (!has_looked || seen != context_.catalogue.changes()) {
      seen = context_.catalogue.changes();
      const bool are_finished = finish_publications();
      has_looked = work_off().has_value() && are_finished;
    }
    if (context_.clock.now() < next_sweep) continue;
    next_sweep = context_.clock.now() + context_.options.sweep_interval;
    if (has_queues_ || seen != context_.catalogue.changes()) (void)sweep();
  }
}

Deadline Janitor::deadline() const {
  return Deadline::in(context_.clock, kStepTime);
}

Outcome<void> Janitor::for_each_page(kv::KeyRange range, const Visit& visit) {
  while (range.from < range.to) {
    TRY(kv::ScanReply reply,
        context_.store.scan({.from = range.from, .to = range.to, .rows_limit = kRowsPerPage},
                            deadline()));
    if (!reply.rows.empty()) TRY(visit(std::move(reply.rows)));
    range.from = std::move(reply.covered_to);
  }
  return {};
}

Outcome<void> Janitor::work_off() {
  TRY(remove_left_behind());
  while (leadership_.is_leader()) {
    TRY(const bool is_moving, advance_tasks());
    if (!is_moving) break;
  }
  has_queues_ = true;
  return {};
}

Outcome<void> Janitor::remove_left_behind() {
  const auto remove_contents = [&](const std::vector<kv::ScannedRow>& queues) -> Outcome<void> {
    for (const kv::ScannedRow& queue : queues) {
      TRY(remove_rows(content_left_behind(queue.key)));
      TRY(context_.store.execute({.mutations = {{queue.key, std::nullopt}}}, deadline()));
    }
    return {};
  };
  return for_each_page(left_behind_keys(), remove_contents);
}

// Nobody writes there any more: the mark has gone.
Outcome<void> Janitor::remove_rows(kv::KeyRange range) {
  return remove_range(context_.scheduler, context_.store, std::move(range),
                      [this] { return deadline(); });
}

// --- move tasks ---

// Each as far as its rate allows; true while there are some.
Outcome<bool> Janitor::advance_tasks() {
  std::vector<MoveTask> running;
  TRY(for_each_page(move_task_keys(),
                    [&](const std::vector<kv::ScannedRow>& rows) -> Outcome<void> {
                      for (const kv::ScannedRow& row : rows) {
                        auto task = MoveTask::decode(row.key, row.value);
                        if (!task) return internal_failure(task.error().message);
                        if (!task->is_over()) running.push_back(*std::move(task));
                      }
                      return {};
                    }));
  Duration pause = Duration::zero();
  for (MoveTask& task : running) {
    const std::uint64_t moved_before = task.moved;
    TRY(advance_task(context_, task, deadline()));
    if (task.rate == 0) continue;
    const auto moved = static_cast<std::int64_t>(task.moved - moved_before);
    pause = std::max<Duration>(pause, std::chrono::milliseconds(1000 * moved / task.rate));
  }
  if (pause > Duration::zero()) context_.scheduler.sleep_for(pause);
  return !running.empty();
}

// --- what is too old ---

Outcome<void> Janitor::sweep() {
  has_queues_ = false;
  oldest_s_.clear();
  const auto sweep_queues = [&](const std::vector<kv::ScannedRow>& rows) -> Outcome<void> {
    for (const kv::ScannedRow& row : rows) {
      has_queues_ = true;
      const auto queue = Queue::decode(row.value.value, row.value.version);
      if (!queue) return internal_failure(queue.error().message);
      TRY(sweep_queue(*queue));
    }
    return {};
  };
  Outcome<void> done = for_each_page(queue_records(), sweep_queues);
  context_.metrics.set_oldest_ages(oldest_s_);
  TRY(sweep_topics());
  return done;
}

// Returns false if the janitor must look again.
bool Janitor::finish_publications() {
  if (topics_ == nullptr) return true;
  const Outcome<bool> are_finished = topics_->finish_publications(context_);
  return are_finished && *are_finished;
}

Outcome<void> Janitor::sweep_topics() {
  if (topics_ == nullptr) return {};
  const bool had_queues = std::exchange(has_queues_, true);  // A failed sweep is repeated.
  bool has_rows = false;
  for (const kv::KeyRange& range :
       {beginning_with(topic_catalogue_key({})), beginning_with(recent_publication_key({}))}) {
    TRY(const kv::ScanReply first,
        context_.store.scan_some({.from = range.from, .to = range.to, .value_octets = 0},
                                 deadline()));
    has_rows = has_rows || !first.rows.empty();
  }
  has_queues_ = had_queues || has_rows;
  if (!has_rows) return {};
  (void)finish_publications();
  return sweep_older(beginning_with(recent_publication_key({})), kDeduplicationMs);
}

void Janitor::note_age(const Queue& queue, const MessageState& state) {
  std::int64_t& age_s = oldest_s_[queue.name];
  age_s = std::max(age_s, (context_.store.now_ms() - state.sent_ms) / 1000);
}

Outcome<void> Janitor::sweep_queue(const Queue& queue) {
  TRY(sweep_messages(queue));
  if (!queue.is_fifo()) return {};
  TRY(sweep_older(deduplication_rows(queue), kDeduplicationMs));
  return sweep_older(attempt_rows(queue), kAttemptMs);
}

// Of a standard queue the oldest come first: it ends at the first that has not expired, and what
// was hidden at times, and so is further behind, goes with a later sweep.
Outcome<void> Janitor::sweep_messages(const Queue& queue) {
  kv::KeyRange range = state_rows(queue);
  while (range.from < range.to) {
    TRY(const kv::ScanReply reply,
        context_.store.scan({.from = range.from, .to = range.to, .rows_limit = kRowsPerPage},
                            deadline()));
    const OverRules rules(queue, context_.store.now_ms());
    std::vector<MovedMessage> expired;
    bool is_done = reply.rows.empty();
    for (const kv::ScannedRow& row : reply.rows) {
      const auto state = MessageState::decode(row.value.value, row.value.version);
      if (!state) return internal_failure(state.error().message);
      if (!rules.has_expired(*state)) {
        note_age(queue, *state);
        is_done = !queue.is_fifo();
        if (is_done) break;
        continue;
      }
      expired.push_back({.row_key = row.key,
                         .place = place_of_state_row(queue, row.key),
                         .state = *state,
                         .version = row.value.version});
    }
    for (std::size_t at = 0; at < expired.size(); at += kMovedAtOnceMax) {
      const auto first = expired.begin() + static_cast<std::ptrdiff_t>(at);
      const auto last = expired.begin() +
                        static_cast<std::ptrdiff_t>(std::min(at + kMovedAtOnceMax, expired.size()));
      TRY(set_aside(context_, queue, {first, last}, deadline()));
    }
    if (is_done) return {};
    range.from = reply.covered_to;
  }
  return {};
}

// Rows that count for so long after they were written. One that is written anew meanwhile stays.
Outcome<void> Janitor::sweep_older(kv::KeyRange range, std::int64_t age_ms) {
  return for_each_page(
      std::move(range), [&](const std::vector<kv::ScannedRow>& rows) -> Outcome<void> {
        const std::int64_t written_until_ms = context_.store.now_ms() - age_ms;
        std::vector<const kv::ScannedRow*> old;
        for (const kv::ScannedRow& row : rows) {
          if (kv::ms_of(kv::Timestamp(row.value.version)) <= written_until_ms) old.push_back(&row);
        }
        while (!old.empty()) {
          kv::Batch batch;
          for (const kv::ScannedRow* const row : old) {
            batch.conditions.push_back(version_is(row->key, row->value.version));
            batch.mutations.push_back({row->key, std::nullopt});
          }
          TRY(const auto outcome, context_.store.execute(std::move(batch), deadline()));
          if (outcome.applied) return {};
          old.erase(old.begin() + static_cast<std::ptrdiff_t>(outcome.failed_condition));
        }
        return {};
      });
}

}  // namespace keelson::api::sqs
