// Tested by tests/core/sqs/fifo_test.cc.
#include "core/sqs/receiving/receive_attempts.h"

#include <set>

#include "core/sqs/store/queue_keys.h"

namespace keelson::api::sqs {

namespace {

constexpr std::size_t kPlaceOctets = kGroupOctets + 9;

}  // namespace

Bytes AttemptRecord::encode() const {
  Bytes record;
  append_u64(record, due.value);
  for (const Bytes& place : places) record += place;
  return record;
}

Result<AttemptRecord> AttemptRecord::decode(BytesView record) {
  if (record.size() < 8 || (record.size() - 8) % kPlaceOctets != 0) {
    return Error{ErrorCode::corrupt, "a receive attempt that cannot be read"};
  }
  AttemptRecord attempt{.due = kv::Timestamp(read_u64(record)), .places = {}};
  for (std::size_t at = 8; at < record.size(); at += kPlaceOctets) {
    attempt.places.emplace_back(record.substr(at, kPlaceOctets));
  }
  return attempt;
}

Outcome<std::vector<ReceivedMessage>> repeat_attempt(const Context& context, const Queue& queue,
                                                     const ReceiveWish& wish, Deadline deadline) {
  std::vector<ReceivedMessage> messages;
  TRY(const auto found, context.store.get({attempt_key(queue, wish.attempt)}, deadline));
  const std::int64_t now_ms = context.store.now_ms();
  if (!found[0] || kv::ms_of(kv::Timestamp(found[0]->version)) + kAttemptMs <= now_ms) {
    return messages;
  }
  const std::uint64_t received = found[0]->version;
  const auto attempt = AttemptRecord::decode(found[0]->value);
  if (!attempt) return internal_failure(attempt.error().message);
  std::vector<Bytes> keys;
  for (const Bytes& place : attempt->places) keys.push_back(ordered_key(queue, place));
  for (const Bytes& place : attempt->places) keys.push_back(message_key(queue, place));
  TRY(const auto rows, context.store.get(keys, deadline));
  kv::Batch batch{.conditions = {is_current(queue)}};
  const std::size_t count = attempt->places.size();
  for (std::size_t i = 0; i < count; ++i) {
    if (!rows[i] || !rows[count + i]) continue;
    auto state = MessageState::decode(rows[i]->value, rows[i]->version);
    auto message = Message::decode(rows[count + i]->value);
    if (!state || !message) return internal_failure("a message that cannot be read");
    const bool is_held = state->receives > 0 && state->receipt == received &&
                         visible_at_ms(*state, rows[i]->version) > now_ms;
    if (!is_held) continue;
    state->hidden_ms = wish.visibility_ms;
    batch.conditions.push_back(version_is(keys[i], rows[i]->version));
    batch.mutations.push_back({keys[i], state->encode()});
    messages.push_back({.place = attempt->places[i],
                        .state = *state,
                        .due = attempt->due,
                        .version = received,
                        .message = *std::move(message),
                        .message_version = rows[count + i]->version});
  }
  if (messages.empty()) return messages;
  const kv::Timestamp due = context.store.now() + std::chrono::milliseconds(wish.visibility_ms);
  // Each group needs its row, because the new visibility may end before the old one.
  std::set<Bytes> groups;
  for (const ReceivedMessage& one : messages) groups.insert(one.place.substr(0, kGroupOctets));
  for (const Bytes& group : groups) {
    batch.mutations.push_back({due_key(queue, due, group), Bytes()});
  }
  TRY(const auto outcome, context.store.execute(std::move(batch), deadline));
  if (outcome.applied) return messages;
  // An earlier sending of the same attempt may have come between, and the messages are still its.
  if (outcome.failed_condition > 0) return repeat_attempt(context, queue, wish, deadline);
  return std::vector<ReceivedMessage>();
}

}  // namespace keelson::api::sqs
