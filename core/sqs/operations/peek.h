// Looking at messages without receiving them: nothing is hidden, counted or moved, and whoever
// receives from the queue notices nothing. For operators.
#pragma once

#include <cstdint>
#include <vector>

#include "core/sqs/store/call.h"
#include "core/sqs/store/message.h"

namespace keelson::api::sqs {

struct PeekedMessage {
  Message message;  // The body may be cut.
  MessageState state;
  std::size_t body_octets = 0;  // Of the whole body.
  std::int64_t visible_at_ms = 0;
  bool is_visible = false;
};

struct Peek {
  // In the order of sending. The store keeps messages by when they become visible, or by message
  // group, so a long queue is sorted in windows of 1,000 messages.
  std::vector<PeekedMessage> messages;
  Bytes next;  // Where the next look goes on; empty: there is nothing more.
};

struct PeekWish {
  std::size_t messages_max = 1;
  std::size_t body_octets_max = SIZE_MAX;  // No body is cut within a character.
  Bytes from = {};                         // As Peek::next was; empty: the beginning.
};

// Messages that have expired are left out. Errors: those of the store.
Outcome<Peek> peek_messages(const Context& context, const Queue& queue, const PeekWish& wish,
                            Deadline deadline);

}  // namespace keelson::api::sqs
