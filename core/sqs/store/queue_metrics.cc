// Tested by tests/core/sqs/dead_letters_test.cc.
#include "core/sqs/store/queue_metrics.h"

#include <algorithm>

#include "core/runtime/knob.h"
#include "core/sqs/store/message.h"
#include "core/sqs/store/message_moves.h"
#include "core/sqs/store/queue_keys.h"
#include "core/sqs/store/visibility.h"

namespace keelson::api::sqs {

namespace {

constexpr Knob<std::size_t> kQueuesNamedMax{"sqs.queue_metrics.queues_named_max", 1000, 1};
constexpr std::string_view kAllOthers = "(others)";  // No queue can be called so.
constexpr std::string_view kOldestAge = "keelson_sqs_oldest_message_age_seconds";

// Tested by tests/core/sqs/messages_test.cc and queue_counts_test.cc.

// A small page is counted again with a changed page before it, so that pages do not crumble.
constexpr std::size_t kSmallPageDivisor = 4;
constexpr Knob<std::int64_t> kUnheardPageLifeMs{"sqs.queue_counts.unheard_page_life_ms", 10'000,
                                                200};

void add_counts(const QueueCounts& more, QueueCounts& sum) {
  sum.visible += more.visible;
  sum.delayed += more.delayed;
  sum.in_flight += more.in_flight;
  if (more.oldest_sent_ms == 0) return;
  if (sum.oldest_sent_ms == 0 || more.oldest_sent_ms < sum.oldest_sent_ms) {
    sum.oldest_sent_ms = more.oldest_sent_ms;
  }
}

// Counts the first rows of the range.
Outcome<CountedPage> count_page(const Context& context, const Queue& queue,
                                const kv::KeyRange& range, Deadline deadline) {
  QueueStore& store = context.store;
  TRY(const kv::ScanReply reply,
      store.scan({.from = range.from, .to = range.to, .rows_limit = kCountedAtOnce()}, deadline));
  CountedPage page{range.from, reply.covered_to, queue.version, reply.rows.size()};
  const std::int64_t now_ms = store.now_ms();
  if (!store.hears_of_row(page.from) || !store.hears_of_row(page.to)) {
    page.until_ms = now_ms + kUnheardPageLifeMs();
  }
  TRY(const OverRules rules, OverRules::for_rows(context, queue, reply.rows, deadline));
  const std::int64_t retention_ms = 1000 * queue.number("MessageRetentionPeriod");
  for (const kv::ScannedRow& row : reply.rows) {
    const auto state = MessageState::decode(row.value.value, row.value.version);
    if (!state) return internal_failure(state.error().message);
    if (rules.has_expired(*state)) continue;
    const std::int64_t visible_ms = visible_at_ms(context, *state, row.value.version, deadline);
    const bool is_hidden = visible_ms > now_ms;
    QueueCounts one{.oldest_sent_ms = state->sent_ms};
    ++(!is_hidden ? one.visible : state->receives > 0 ? one.in_flight : one.delayed);
    add_counts(one, page.counts);
    page.until_ms = std::min(
        {page.until_ms, state->sent_ms + retention_ms, is_hidden ? visible_ms : INT64_MAX});
  }
  return page;
}

// Returns where the first page begins that need not be read with the start of the range.
Bytes end_of_reading(const CountedPages& pages, const kv::KeyRange& range) {
  const CountedPage* page = pages.first_from(range.from + '\0');
  while (page != nullptr && page->from < range.to) {
    if (page->rows >= kCountedAtOnce() / kSmallPageDivisor) return page->from;
    page = pages.first_from(page->to);
  }
  return range.to;
}

}  // namespace

QueueMetrics::Counters& QueueMetrics::counters_of(std::string_view queue) {
  const auto known = counters_.find(queue);
  if (known != counters_.end()) return known->second;
  if (counters_.size() >= kQueuesNamedMax() && queue != kAllOthers) return counters_of(kAllOthers);
  const Metrics::Labels labels = {{"queue", std::string(queue)}};
  const Counters made{
      .sent = &metrics_.counter("keelson_sqs_messages_sent_total",
                                "Messages that this node has put into the queue.", labels),
      .received = &metrics_.counter("keelson_sqs_messages_received_total",
                                    "Messages that this node has handed out.", labels),
      .deleted = &metrics_.counter("keelson_sqs_messages_deleted_total",
                                   "Messages that clients have deleted by this node.", labels)};
  return counters_.emplace(queue, made).first->second;
}

void QueueMetrics::set_oldest_ages(const std::map<std::string, std::int64_t>& seconds_by_queue) {
  metrics_.clear_gauge(kOldestAge);
  std::size_t named = 0;
  for (const auto& [queue, seconds] : seconds_by_queue) {
    if (++named > kQueuesNamedMax()) return;
    metrics_
        .gauge(kOldestAge, "Age of the oldest message, as of the last look a minute ago at most.",
               {{"queue", queue}})
        .set(seconds);
  }
}

// Messages mostly come and go at the two ends. Those are always read from the leader, so a replica
// that lags seldom shows, and never in a short queue.
Outcome<QueueCounts> count_messages(const Context& context, const Queue& queue, Deadline deadline) {
  QueueStore& store = context.store;
  CountedPages& pages = store.counted_pages();
  QueueCounts counts;
  std::size_t rows_read = 0;
  for (kv::KeyRange rest = state_rows(queue); rest.from < rest.to;) {
    const CountedPage* const known = pages.first_from(rest.from);
    if (rows_read >= kCountedAtOnce() && known != nullptr && known->from == rest.from &&
        known->queue_version == queue.version && store.now_ms() < known->until_ms) {
      add_counts(known->counts, counts);
      rest.from = known->to;
      continue;
    }
    CountedPages::Reading reading(pages, rest.from);
    TRY(const CountedPage page,
        count_page(context, queue, {rest.from, end_of_reading(pages, rest)}, deadline));
    if (page.from < page.to && page.to < rest.to) reading.keep(page);
    add_counts(page.counts, counts);
    rows_read += page.rows;
    rest.from = page.to;
  }
  return counts;
}

}  // namespace keelson::api::sqs
