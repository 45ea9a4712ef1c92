// Tested by tests/admin/queues_api_test.cc.
#include "core/sqs/operations/peek.h"

#include <algorithm>

#include "core/aws/characters.h"
#include "core/sqs/store/message_moves.h"
#include "core/sqs/store/queue_keys.h"

namespace keelson::api::sqs {

namespace {

constexpr std::size_t kBodiesAtOnce = 10;  // Of 1 MiB each at most.

void cut_text(Bytes& text, std::size_t octets_max) {
  if (text.size() <= octets_max) return;
  std::size_t end = octets_max;
  while (end > 0 && continues_character(text[end])) --end;
  text.resize(end);
}

// What was sent, for each state; whoever was deleted meanwhile is left out.
Outcome<void> read_messages(const Context& context, std::vector<Bytes> keys,
                            std::size_t body_octets_max, std::vector<PeekedMessage>& peeked,
                            Deadline deadline) {
  std::vector<PeekedMessage> found;
  for (std::size_t at = 0; at < keys.size(); at += kBodiesAtOnce) {
    const std::size_t end = std::min(at + kBodiesAtOnce, keys.size());
    const auto first = keys.begin() + static_cast<std::ptrdiff_t>(at);
    const auto last = keys.begin() + static_cast<std::ptrdiff_t>(end);
    TRY(const auto rows, context.store.get_around_lost({first, last}, deadline));
    for (std::size_t i = at; i < end; ++i) {
      const auto& row = rows[i - at];
      if (!row || is_lost_row(*row)) continue;
      auto message = Message::decode(row->value);
      if (!message) return internal_failure(message.error().message);
      peeked[i].body_octets = message->body.size();
      cut_text(message->body, body_octets_max);
      peeked[i].message = *std::move(message);
      found.push_back(std::move(peeked[i]));
    }
  }
  peeked = std::move(found);
  return {};
}

}  // namespace

Outcome<Peek> peek_messages(const Context& context, const Queue& queue, const PeekWish& wish,
                            Deadline deadline) {
  kv::KeyRange range = state_rows(queue);
  if (!wish.from.empty()) {
    range.from = std::max(range.from, range.from.substr(0, kKindAt) + wish.from);
  }
  Peek peek;
  std::vector<Bytes> keys;
  while (range.from < range.to && peek.next.empty()) {
    const std::size_t wanted = wish.messages_max + 1 - peek.messages.size();
    TRY(kv::ScanReply reply,
        context.store.scan({.from = range.from, .to = range.to, .rows_limit = wanted}, deadline));
    const std::int64_t now_ms = context.store.now_ms();
    TRY(const OverRules rules, OverRules::for_rows(context, queue, reply.rows, deadline));
    for (const kv::ScannedRow& row : reply.rows) {
      const auto state = MessageState::decode(row.value.value, row.value.version);
      if (!state) return internal_failure(state.error().message);
      if (rules.has_expired(*state)) continue;
      if (peek.messages.size() == wish.messages_max) {
        peek.next = row.key.substr(kKindAt);
        break;
      }
      keys.push_back(message_key(queue, place_of_state_row(queue, row.key)));
      const std::int64_t visible_at = visible_at_ms(*state, row.value.version);
      peek.messages.push_back({.message = {},
                               .state = *state,
                               .visible_at_ms = visible_at,
                               .is_visible = visible_at <= now_ms});
    }
    range.from = std::move(reply.covered_to);
  }
  TRY(read_messages(context, std::move(keys), wish.body_octets_max, peek.messages, deadline));
  return peek;
}

}  // namespace keelson::api::sqs
