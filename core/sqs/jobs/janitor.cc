// Tested by tests/core/sqs/dead_letters_test.cc.
#include "core/sqs/jobs/janitor.h"

#include <algorithm>
#include <utility>

#include "core/aws/bulk_removal.h"
#include "core/runtime/knob.h"
#include "core/sqs/operations/sends.h"
#include "core/sqs/receiving/fifo_receiver.h"
#include "core/sqs/store/catalogue_watch.h"
#include "core/sqs/store/deduplication.h"
#include "core/sqs/store/message.h"
#include "core/sqs/store/message_moves.h"
#include "core/sqs/store/queue_keys.h"
#include "core/sqs/store/queue_metrics.h"

namespace keelson::api::sqs {

namespace {

constexpr Knob<std::size_t> kRowsPerPage{"sqs.janitor.rows_per_page", 500, 2};
constexpr Knob<Duration> kStepTime{"sqs.janitor.step_time", std::chrono::seconds(10),
                                   std::chrono::milliseconds(500)};
// How soon a new leader starts, and a job that has failed is tried again.
constexpr Knob<Duration> kJanitorTick{"sqs.janitor.janitor_tick", std::chrono::seconds(1),
                                      std::chrono::milliseconds(200)};
// The changes of this span share one pass. Each step of a redrive is such a change.
constexpr Duration kBetweenPasses = std::chrono::milliseconds(100);

constexpr const char* kRemovalJob = "The removal of deleted and purged queues";
constexpr const char* kExpiryJob = "The expiry of messages";

Outcome<bool> finished(const Outcome<void>& outcome) {
  TRY(outcome);
  return true;
}

}  // namespace

void Janitor::start() {
  catalogue_jobs_ = {
      {"The delivery of interrupted publications", [this] { return finish_publications(); }},
      {kRemovalJob, [this] { return finished(remove_left_behind()); }},
      {"The search for redrives", [this] { return finished(redrives_.start_new()); }}};
  sweep_job_ = {kExpiryJob, [this] { return finished(sweep()); }};
  fibers_.spawn("sqs janitor", [this] { run(); });
}

void Janitor::stop() {
  fibers_.stop();
  redrives_.stop();
}

void Janitor::run() {
  const Options& options = context_.options;
  const Duration tick = std::min(options.upkeep_interval, kJanitorTick());
  Instant next_sweep = context_.clock.now() + options.sweep_interval;
  Instant next_look = context_.clock.now();
  std::uint64_t seen = 0;
  bool has_looked = false;
  while (true) {
    context_.catalogue.wait(seen, Deadline::in(context_.clock, tick));
    const bool has_changed =
        std::exchange(seen, context_.catalogue.changes()) != context_.catalogue.changes();
    if (!leadership_.is_leader()) {
      if (std::exchange(has_looked, false)) context_.metrics.set_oldest_ages({});
      for (const Job& job : catalogue_jobs_) health_.forget(job.name);
      health_.forget(sweep_job_.name);
      context_.scheduler.sleep_for(tick);
      continue;
    }
    const Instant now = context_.clock.now();
    const bool may_have_missed = now >= next_look && !context_.store.hears_of_catalogue();
    if (!has_looked || has_changed || may_have_missed) {
      has_looked = has_queues_ = true;
      next_look = now + options.upkeep_interval;
      for (Job& job : catalogue_jobs_) job.is_due = true;
    }
    if (now >= next_sweep) {
      next_sweep = now + options.sweep_interval;
      if (has_queues_) {
        sweep_job_.is_due = true;
        for (Job& job : catalogue_jobs_) job.is_due = true;
      }
    }
    for (Job& job : catalogue_jobs_) begin_if_due(job);
    begin_if_due(sweep_job_);
  }
}

void Janitor::begin_if_due(Job& job) {
  if (!job.is_due || job.is_running || context_.clock.now() < job.not_before) return;
  job.is_running = true;
  fibers_.spawn("sqs job", [this, &job] {
    work(job);
    job.is_running = false;
  });
}

void Janitor::work(Job& job) {
  while (job.is_due && leadership_.is_leader()) {
    job.is_due = false;
    const Outcome<bool> is_finished = job.pass();
    health_.note(job.name, is_finished);
    if (!is_finished || !*is_finished) {
      job.is_due = true;
      // A sweep reads every queue, so it is repeated less often.
      job.not_before = context_.clock.now() +
                       (&job == &sweep_job_ ? context_.options.upkeep_interval : kJanitorTick());
      return;
    }
    context_.scheduler.sleep_for(kBetweenPasses);
  }
}

Deadline Janitor::deadline() const {
  return Deadline::in(context_.clock, kStepTime());
}

Outcome<void> Janitor::for_each_page(kv::KeyRange range, const Visit& visit) {
  while (range.from < range.to) {
    const Deadline end = deadline();  // A trace names the knobs in the order of their first use.
    TRY(kv::ScanReply reply,
        context_.store.scan({.from = range.from, .to = range.to, .rows_limit = kRowsPerPage()},
                            end));
    if (!reply.rows.empty()) TRY(visit(std::move(reply.rows)));
    range.from = std::move(reply.covered_to);
  }
  return {};
}

Outcome<void> Janitor::work_off() {
  TRY(remove_left_behind());
  return redrives_.finish_all();
}

Outcome<void> Janitor::remove_left_behind() {
  JobPass<Refusal> pass(leadership_, health_, kRemovalJob);
  const auto remove_content = [&](const kv::ScannedRow& row) -> Outcome<void> {
    TRY(remove_rows(content_left_behind(row.key)));
    JobBatch batch(version_is(row.key, row.value.version), {{row.key, std::nullopt}});
    TRY(context_.store.execute(batch.take(), deadline()));
    return {};
  };
  const auto remove_contents = [&](const std::vector<kv::ScannedRow>& queues) -> Outcome<void> {
    for (const kv::ScannedRow& queue : queues) {
      TRY(pass.add("queue " + name_left_behind(queue.key), remove_content(queue)));
    }
    return {};
  };
  TRY(for_each_page(left_behind_keys(), remove_contents));
  return pass.result();
}

// Nobody writes there any more: the mark has gone.
Outcome<void> Janitor::remove_rows(kv::KeyRange range) {
  return remove_range(context_.scheduler, context_.store, std::move(range),
                      [this] { return deadline(); });
}

// --- what is too old ---

Outcome<void> Janitor::sweep() {
  has_queues_ = false;
  oldest_s_.clear();
  JobPass<Refusal> pass(leadership_, health_, kExpiryJob);
  const auto sweep_queues = [&](const std::vector<kv::ScannedRow>& rows) -> Outcome<void> {
    for (const kv::ScannedRow& row : rows) {
      has_queues_ = true;
      const auto queue = Queue::decode(row.value.value, row.value.version);
      TRY(pass.add("queue " + name_of_queue_record(row.key),
                   queue ? sweep_queue(*queue) : internal_failure(queue.error().message)));
    }
    return {};
  };
  TRY(pass.add("the list of queues", for_each_page(queue_records(), sweep_queues)));
  context_.metrics.set_oldest_ages(oldest_s_);
  TRY(pass.add("topics", sweep_topics()));
  return pass.result();
}

// Returns false if the janitor must look again.
Outcome<bool> Janitor::finish_publications() {
  if (topics_ == nullptr) return true;
  return topics_->finish_publications(context_);
}

Outcome<void> Janitor::sweep_topics() {
  if (topics_ == nullptr) return {};
  bool has_rows = false;
  for (const kv::KeyRange& range :
       {beginning_with(topic_catalogue_key({})), beginning_with(recent_publication_key({}))}) {
    TRY(const kv::ScanReply first,
        context_.store.scan_some({.from = range.from, .to = range.to, .value_octets = 0},
                                 deadline()));
    has_rows = has_rows || !first.rows.empty();
  }
  if (!has_rows) return {};
  has_queues_ = true;
  (void)finish_publications();
  return sweep_older(beginning_with(recent_publication_key({})), kDeduplicationMs,
                     kBytesOfTopicOriginal);
}

void Janitor::note_age(const Queue& queue, const MessageState& state) {
  std::int64_t& age_s = oldest_s_[queue.name];
  age_s = std::max(age_s, (context_.store.now_ms() - state.sent_ms) / 1000);
}

Outcome<void> Janitor::sweep_queue(const Queue& queue) {
  TRY(sweep_messages(queue));
  if (!queue.is_fifo()) return {};
  TRY(sweep_older(deduplication_rows(queue), kDeduplicationMs, kBytesOfQueueOriginal));
  return sweep_older(attempt_rows(queue), kAttemptMs);
}

// Of a standard queue the oldest come first: it ends at the first that has not expired, and what
// was hidden at times, and so is further behind, goes with a later sweep.
Outcome<void> Janitor::sweep_messages(const Queue& queue) {
  kv::KeyRange range = state_rows(queue);
  while (range.from < range.to) {
    const Deadline end = deadline();
    TRY(const kv::ScanReply reply,
        context_.store.scan({.from = range.from, .to = range.to, .rows_limit = kRowsPerPage()},
                            end));
    TRY(const OverRules rules, OverRules::for_rows(context_, queue, reply.rows, deadline()));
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
      TRY(set_aside(context_, queue, rules, {first, last}, deadline()));
    }
    if (is_done) return {};
    range.from = reply.covered_to;
  }
  return {};
}

// Rows that count for so long after they were written. One that is written anew meanwhile stays.
Outcome<void> Janitor::sweep_older(kv::KeyRange range, std::int64_t age_ms,
                                   std::optional<std::size_t> original_bytes) {
  return for_each_page(
      std::move(range), [&](const std::vector<kv::ScannedRow>& rows) -> Outcome<void> {
        const std::int64_t written_until_ms = context_.store.now_ms() - age_ms;
        std::vector<const kv::ScannedRow*> old;
        for (const kv::ScannedRow& row : rows) {
          if (kv::ms_of(kv::Timestamp(row.value.version)) > written_until_ms) continue;
          if (!original_bytes || !recent_original(context_, row.value, *original_bytes))
            old.push_back(&row);
        }
        while (!old.empty()) {
          JobBatch batch;
          for (const kv::ScannedRow* const row : old) {
            batch.add(version_is(row->key, row->value.version), {{row->key, std::nullopt}});
          }
          TRY(const auto outcome, context_.store.execute(batch.take(), deadline()));
          if (outcome.applied) return {};
          old.erase(old.begin() + static_cast<std::ptrdiff_t>(outcome.failed_condition));
        }
        return {};
      });
}

}  // namespace keelson::api::sqs
