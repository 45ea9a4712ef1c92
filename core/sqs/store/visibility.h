// When a message is visible, and how it is hidden anew. queue_keys.h describes the rows.
#pragma once

#include <cstdint>

#include "core/sqs/store/call.h"
#include "core/sqs/store/message_moves.h"
#include "core/sqs/store/queue_keys.h"

namespace keelson::api::sqs {

// Returns the log's time from which the message of this row is visible. It may suspend, as
// QueueStore::end_of_wait() does.
inline std::int64_t visible_at_ms(const Context& context, const MessageState& state,
                                  std::uint64_t version, Deadline deadline) {
  return context.store.end_of_wait(version, state.hidden_ms, context.clock, deadline);
}

// Adds the writes that hide the message for `hidden_ms` from `now` on. Its receipt stays valid.
inline void add_hiding(const Queue& queue, MovedMessage message, kv::Timestamp now,
                       std::int64_t hidden_ms, kv::Batch& batch) {
  const Bytes& place = message.place;
  const kv::Timestamp due = now + std::chrono::milliseconds(hidden_ms);
  message.state.hidden_ms = hidden_ms;
  if (queue.is_fifo()) {
    batch.mutations.push_back({message.row_key, message.state.encode()});
    batch.mutations.push_back({due_key(queue, due, place.substr(0, kGroupOctets)), Bytes()});
    return;
  }
  batch.mutations.push_back({message.row_key, std::nullopt});
  batch.mutations.push_back({due_key(queue, due, place), message.state.encode()});
  if (message.state.receives > 0)
    batch.mutations.push_back({changed_visibility_key(queue, place), encode_due(due)});
}

}  // namespace keelson::api::sqs
