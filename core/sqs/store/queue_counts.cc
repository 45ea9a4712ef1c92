// Tested by tests/core/sqs/messages_test.cc.
#include "core/sqs/store/queue_counts.h"

#include "core/sqs/store/message.h"
#include "core/sqs/store/message_moves.h"
#include "core/sqs/store/queue_keys.h"

namespace keelson::api::sqs {

namespace {

constexpr std::size_t kCountedAtOnce = 1000;

}  // namespace

Outcome<QueueCounts> count_messages(const Context& context, const Queue& queue, Deadline deadline) {
  QueueCounts counts;
  kv::KeyRange range = state_rows(queue);
  while (range.from < range.to) {
    TRY(const kv::ScanReply reply,
        context.store.scan({.from = range.from, .to = range.to, .rows_limit = kCountedAtOnce},
                           deadline));
    const std::int64_t now_ms = context.store.now_ms();
    const OverRules rules(queue, now_ms);
    for (const kv::ScannedRow& row : reply.rows) {
      const auto state = MessageState::decode(row.value.value, row.value.version);
      if (!state) return internal_failure(state.error().message);
      if (rules.has_expired(*state)) continue;
      const bool is_oldest = counts.oldest_sent_ms == 0 || state->sent_ms < counts.oldest_sent_ms;
      if (is_oldest) counts.oldest_sent_ms = state->sent_ms;
      const bool is_hidden = visible_at_ms(*state, row.value.version) > now_ms;
      ++(!is_hidden ? counts.visible : state->receives > 0 ? counts.in_flight : counts.delayed);
    }
    range.from = reply.covered_to;
  }
  return counts;
}

}  // namespace keelson::api::sqs
