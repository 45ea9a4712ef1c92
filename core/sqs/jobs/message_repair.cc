// A shard may end inside a queue, between its messages and their states. A state without a message
// would stop receivers, and a message without a state would never be received or removed.
// Tested by tests/core/sqs/repair_test.cc.
#include <map>
#include <utility>

#include "core/sqs/jobs/queue_repair.h"
#include "core/sqs/store/message.h"
#include "core/sqs/store/queue_keys.h"
#include "core/sqs/store/queue_store.h"

namespace keelson::api::sqs {

namespace {

constexpr Damage kBodiesLost{"queue", "messages_lost", true,
                             "its messages were lost or deleted, in whole or in part"};
constexpr Damage kStatesLost{"queue", "messages_visible_again", false,
                             "messages whose state was lost are visible again. Some may have been "
                             "deleted before"};

// The states of the messages that no state row was seen for, by their places.
using Unmatched = std::map<Bytes, MessageState>;

// Returns the row that makes receivers of a FIFO queue look at the message's group.
kv::Mutation group_reminder(const Queue& queue, const Bytes& place) {
  return {due_key(queue, kv::Timestamp(), place.substr(0, kGroupOctets)), Bytes()};
}

Result<void> remove_if_bodiless(RepairPass& pass, const Queue& queue, const Bytes& state_key) {
  const Bytes place = place_of_state_row(queue, state_key);
  TRY(const auto rows, pass.get_around_lost({state_key, message_key(queue, place)}));
  if (!rows[0] || rows[1]) return {};
  TRY(pass.report(kBodiesLost, queue.name));
  kv::Batch batch{.conditions = {is_unchanged(state_key, rows[0])},
                  .mutations = {{state_key, std::nullopt}}};
  if (queue.is_fifo()) {
    batch.mutations.push_back(group_reminder(queue, place));
  } else {
    batch.mutations.push_back({changed_visibility_key(queue, place), std::nullopt});
    batch.mutations.push_back({latest_receive_key(queue, place), std::nullopt});
  }
  return pass.commit(std::move(batch));
}

// A receive moves a state to another row, so each group may have kept one. The older would hand the
// message out while it is hidden, and outlast its deletion. If a client has only moved the state
// during the scan, the conditions fail. Leaves the newer one in `known`.
Result<void> remove_older_state(RepairPass& pass, kv::Condition& known, kv::Condition found) {
  if (found.version > known.version) std::swap(found, known);
  TRY(pass.execute({.conditions = {known, found}, .mutations = {{found.key, std::nullopt}}}));
  return {};
}

Result<void> match_states(RepairPass& pass, const Queue& queue, Unmatched& unmatched) {
  Bytes reminded;
  std::map<Bytes, kv::Condition> states;
  return pass.for_each_row(state_rows(queue), [&](const kv::ScannedRow& row) -> Result<void> {
    const Bytes place = place_of_state_row(queue, row.key);
    if (queue.is_fifo() && group_reminder(queue, place).key != reminded) {
      reminded = group_reminder(queue, place).key;
      TRY(pass.execute(
          {.conditions = {exists(row.key)}, .mutations = {group_reminder(queue, place)}}));
    }
    const kv::Condition state = version_is(row.key, row.value.version);
    if (const auto [known, is_first] = states.try_emplace(place, state); !is_first) {
      TRY(remove_older_state(pass, known->second, state));
    }
    if (unmatched.erase(place) > 0) return {};
    return remove_if_bodiless(pass, queue, row.key);
  });
}

Result<void> make_visible(RepairPass& pass, const Queue& queue, const Bytes& place,
                          const MessageState& state) {
  kv::Batch batch{.conditions = {exists(message_key(queue, place))}};
  if (queue.is_fifo()) {
    batch.conditions.push_back(is_absent(ordered_key(queue, place)));
    batch.mutations = {{ordered_key(queue, place), state.encode()}, group_reminder(queue, place)};
  } else {
    batch.mutations = {{due_key(queue, pass.store().now(), place), state.encode()}};
  }
  TRY(const kv::BatchOutcome outcome, pass.execute(std::move(batch)));
  return outcome.applied ? pass.report(kStatesLost, queue.name) : Result<void>();
}

Result<void> repair_messages_of(RepairPass& pass, const kv::ScannedRow& record) {
  TRY(const Queue queue, Queue::decode(record.value.value, record.value.version));
  if (!pass.may_disagree(ContentKeys::of(queue).all())) return {};
  Unmatched unmatched;
  const auto note = [&](const std::vector<kv::ScannedRow>& rows) -> Result<void> {
    for (const kv::ScannedRow& row : rows) {
      unmatched[row.key.substr(kKindAt + 1)] = {
          .sent_ms = kv::ms_of(kv::Timestamp(row.value.version)),
          .octets = static_cast<std::uint32_t>(row.value.value.size())};
    }
    return {};
  };
  TRY(pass.for_each_page(messages(queue), note, /*with_lost=*/true));
  TRY(match_states(pass, queue, unmatched));
  // A client that shortens a visibility timeout moves a state to where the scan has been.
  if (!unmatched.empty()) TRY(match_states(pass, queue, unmatched));
  for (const auto& [place, state] : unmatched) TRY(make_visible(pass, queue, place, state));
  return {};
}

}  // namespace

Result<void> repair_messages(RepairPass& pass) {
  return pass.for_each_row(queue_records(), [&](const kv::ScannedRow& row) {
    return pass.attempt("queue", name_of_queue_record(row.key),
                        [&] { return repair_messages_of(pass, row); });
  });
}

}  // namespace keelson::api::sqs
