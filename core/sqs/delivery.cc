// Tested by tests/core/events/events_test.cc.
#include "core/sqs/delivery.h"

#include "core/sqs/queue_keys.h"
#include "core/sqs/queue_metrics.h"

namespace keelson::api::sqs {

namespace {

constexpr std::size_t kMessageOverheadBytes = 256;  // Two keys, the state and the record's fields.

}  // namespace

void Delivery::add(const Queue& queue, Message message) {
  if (counts_[queue.name]++ == 0) batch_.conditions.push_back(is_current(queue));
  message.id = as_uuid(context_.store.new_identifier());
  bytes_ += message.size() + kMessageOverheadBytes;
  add_message(context_.store, queue, message, 1000 * queue.number("DelaySeconds"), batch_);
}

Outcome<bool> Delivery::commit(Deadline deadline) {
  TRY(const auto outcome, context_.store.execute(std::move(batch_), deadline));
  for (const auto& [name, count] : counts_) {
    if (outcome.applied) {
      context_.metrics.note_sent(name, count);
    } else {
      context_.store.forget(name);
    }
  }
  return outcome.applied;
}

void add_message(QueueStore& store, const Queue& queue, const Message& message,
                 std::int64_t delay_ms, kv::Batch& batch) {
  CHECK(!queue.is_fifo());
  Bytes record = message.encode();
  const MessageState state{.hidden_ms = delay_ms,
                           .octets = static_cast<std::uint32_t>(record.size())};
  const kv::Timestamp due = store.now() + std::chrono::milliseconds(delay_ms);
  const Bytes place = timed_place(store.next_number(), message.id, message.group);
  batch.mutations.push_back({message_key(queue, place), std::move(record)});
  batch.mutations.push_back({due_key(queue, due, place), state.encode()});
}

Bytes as_uuid(Bytes id) {
  id[6] = static_cast<char>((id[6] & 0x0f) | 0x40);
  id[8] = static_cast<char>((id[8] & 0x3f) | 0x80);
  return id;
}

}  // namespace keelson::api::sqs
