// Tested by tests/admin/queues_api_test.cc.
#include "core/sqs/operations/peek.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <utility>

#include "core/aws/characters.h"
#include "core/sqs/store/message_moves.h"
#include "core/sqs/store/queue_keys.h"
#include "core/sqs/store/visibility.h"

namespace keelson::api::sqs {

namespace {

constexpr std::size_t kBodiesAtOnce = 10;  // Of 1 MiB each at most.
constexpr std::size_t kPeekWindowRows = 1000;

// Where a peek goes on: in a window of state rows, after the message with the rank `after`.
//
//   cursor = size from size to after    `from` and `to` are keys without the queue's prefix, and
//                                       each size is one byte
struct PeekCursor {
  kv::KeyRange window;
  Bytes after = {};

  Bytes encode() const {
    Bytes out;
    for (const Bytes& key : {window.from, window.to}) {
      out += static_cast<char>(key.size() - kKindAt);
      out += key.substr(kKindAt);
    }
    return out + after;
  }

  // Clients send the text, so the window is kept within `all`, whatever the text says.
  static PeekCursor decode(BytesView text, const kv::KeyRange& all) {
    PeekCursor cursor{all};
    for (Bytes* const key : {&cursor.window.from, &cursor.window.to}) {
      if (text.empty()) break;
      const BytesView suffix = text.substr(1, static_cast<unsigned char>(text.front()));
      *key = std::clamp(all.from.substr(0, kKindAt) + Bytes(suffix), all.from, all.to);
      text.remove_prefix(1 + suffix.size());
    }
    cursor.after = text;
    return cursor;
  }
};

struct PeekedRow {
  Bytes place;
  PeekedMessage peeked;
};

// Ranks sort in the order of sending. The place decides within one millisecond.
Bytes rank_by_sending(const Queue& queue, const MessageState& state, const Bytes& place) {
  const std::size_t time_at = queue.is_fifo() ? kGroupOctets : 0;
  return fmt::format("{:016x}", state.sent_ms) + place.substr(time_at) + place.substr(0, time_at);
}

// Returns the first messages of the window by rank, and ends the window after their rows.
Outcome<std::map<Bytes, PeekedRow>> read_peek_window(const Context& context, const Queue& queue,
                                                     kv::KeyRange& window, Deadline deadline) {
  std::map<Bytes, PeekedRow> found;
  Bytes from = window.from;
  for (std::size_t rows = 0; from < window.to && rows < kPeekWindowRows;) {
    TRY(kv::ScanReply reply,
        context.store.scan({.from = from, .to = window.to, .rows_limit = kPeekWindowRows - rows},
                           deadline));
    const std::int64_t now_ms = context.store.now_ms();
    TRY(const OverRules rules, OverRules::for_rows(context, queue, reply.rows, deadline));
    for (const kv::ScannedRow& row : reply.rows) {
      const auto state = MessageState::decode(row.value.value, row.value.version);
      if (!state) return internal_failure(state.error().message);
      if (rules.has_expired(*state)) continue;
      const Bytes place = place_of_state_row(queue, row.key);
      const std::int64_t visible_at = visible_at_ms(context, *state, row.value.version, deadline);
      found[rank_by_sending(queue, *state, place)] = {place,
                                                      {.message = {},
                                                       .state = *state,
                                                       .visible_at_ms = visible_at,
                                                       .is_visible = visible_at <= now_ms}};
    }
    rows += reply.rows.size();
    from = std::move(reply.covered_to);
  }
  window.to = std::move(from);
  return found;
}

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
  const kv::KeyRange all = state_rows(queue);
  PeekCursor cursor = PeekCursor::decode(wish.from, all);
  Peek peek;
  std::vector<Bytes> keys;
  while (cursor.window.from < all.to && peek.next.empty()) {
    TRY(auto rows, read_peek_window(context, queue, cursor.window, deadline));
    for (auto row = rows.upper_bound(cursor.after); row != rows.end(); ++row) {
      if (peek.messages.size() == wish.messages_max) {
        peek.next = cursor.encode();
        break;
      }
      keys.push_back(message_key(queue, row->second.place));
      peek.messages.push_back(std::move(row->second.peeked));
      cursor.after = row->first;
    }
    cursor = {.window = {cursor.window.to, all.to}};
  }
  TRY(read_messages(context, std::move(keys), wish.body_octets_max, peek.messages, deadline));
  return peek;
}

}  // namespace keelson::api::sqs
