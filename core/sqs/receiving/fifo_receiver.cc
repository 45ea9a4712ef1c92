// Tested by tests/core/sqs/fifo_test.cc.
#include "core/sqs/receiving/fifo_receiver.h"

#include <algorithm>
#include <set>

#include "core/base/check.h"
#include "core/runtime/knob.h"
#include "core/sqs/store/delivery.h"
#include "core/sqs/store/message_rows.h"
#include "core/sqs/store/queue_keys.h"
#include "core/sqs/store/visibility.h"

namespace keelson::api::sqs {

namespace {

constexpr Knob<std::size_t> kGroupsAtOnceMax{"sqs.fifo_receiver.groups_at_once_max", 32, 2};
constexpr std::string_view kFiled = "f";      // The value of a due row that was filed.
constexpr std::size_t kMessagesOfGroup = 10;  // More than one receive takes.
// So many times it files what it has found before it hands out the oldest group that it knows.
constexpr Knob<int> kFilingsInARowMax{"sqs.fifo_receiver.filings_in_a_row_max", 8, 1};
constexpr Knob<Duration> kPrefersOwnGroupsFor{"sqs.fifo_receiver.prefers_own_groups_for",
                                              std::chrono::seconds(10),
                                              std::chrono::milliseconds(100)};

// Returns the state rows of a group's first messages, up to a loss that is not accepted. If it
// meets a lost message, it sets when to look at the group again.
Outcome<std::vector<kv::ScannedRow>> first_messages(QueueStore& store, const Queue& queue,
                                                    const Bytes& group,
                                                    std::optional<std::int64_t>& again_ms,
                                                    Deadline deadline) {
  constexpr std::int64_t kBlockedForMs = 1000;
  std::vector<kv::ScannedRow> rows;
  for (kv::KeyRange range = ordered_rows(queue, group);;) {
    TRY(kv::ScanReply reply, store.scan({range.from, range.to, kMessagesOfGroup}, deadline));
    for (kv::ScannedRow& row : reply.rows) {
      const BytesView place = BytesView(row.key).substr(kKindAt + 1);
      if (!store.is_lost(queue, place)) {
        rows.push_back(std::move(row));
        continue;
      }
      TRY(const bool may_pass, may_pass_lost(store, queue, place, deadline));
      again_ms = store.now_ms() + (may_pass ? QueueStore::kLostForMs : kBlockedForMs);
      if (may_pass) continue;
      if (rows.empty()) store.blocking_losses().set(queue.content, Bytes(place));
      return rows;
    }
    if (!again_ms || !rows.empty() || reply.covered_to == range.to) return rows;
    range.from = reply.covered_to;
  }
}

constexpr std::size_t kPlaceOctets = kGroupOctets + 9;

}  // namespace

// --- which groups there are ---

kv::Timestamp FifoReceiver::Group::waits_since() const {
  const MovedMessage& first = visible.front();
  if (first.state.receives == 0) return sent();
  return kv::Timestamp(first.version) + std::chrono::milliseconds(first.state.hidden_ms);
}

// The first ones by their due rows: all that are not filed, and as many of the others as are
// wanted.
Outcome<FifoReceiver::Groups> FifoReceiver::groups_due(std::size_t wanted) {
  const kv::KeyRange all = due_rows(queue_);
  TRY(const kv::ScanReply reply,
      context_.store.scan({.from = all.from, .to = all.to, .rows_limit = kGroupsAtOnceMax()},
                          step_deadline()));
  Groups groups;
  bool has_seen_all = reply.covered_to == all.to;
  const std::int64_t now_ms = context_.store.now_ms();
  std::size_t filed = 0;
  for (const kv::ScannedRow& row : reply.rows) {
    DuePlace due = parse_due_key(row.key);
    if (kv::ms_of(due.due) > now_ms) {
      wake_at(kv::ms_of(due.due));
      has_seen_all = true;
      break;
    }
    Group group{.due_row = row, .id = std::move(due.place)};
    if (group.is_filed() && ++filed > wanted) continue;
    groups.some.push_back(std::move(group));
  }
  groups.are_all = has_seen_all && filed <= wanted;
  return groups;
}

// Those without a visible message come last.
void FifoReceiver::sort(std::vector<Group>& groups) const {
  std::stable_sort(groups.begin(), groups.end(), [](const Group& a, const Group& b) {
    if (a.visible.empty() || b.visible.empty()) return !a.visible.empty() && b.visible.empty();
    return std::pair(a.waits_since(), a.sent()) < std::pair(b.waits_since(), b.sent());
  });
  const bool prefers_own =
      lost_one_.ns != INT64_MIN && context_.clock.now() < lost_one_ + kPrefersOwnGroupsFor();
  if (!prefers_own) return;
  std::stable_partition(groups.begin(), groups.end(),
                        [this](const Group& group) { return is_own(group); });
}

bool FifoReceiver::is_own(const Group& group) const {
  return hash64(group.id) % context_.options.nodes == context_.options.node;
}

// --- what is in them ---

Outcome<void> FifoReceiver::look_at(Group& group) {
  TRY(const std::vector<kv::ScannedRow> rows,
      first_messages(context_.store, queue_, group.id, group.hidden_until_ms, step_deadline()));
  const OverRules rules = over_rules();
  const std::int64_t now_ms = context_.store.now_ms();
  for (const kv::ScannedRow& row : rows) {
    const auto state = MessageState::decode(row.value.value, row.value.version);
    if (!state) return internal_failure(state.error().message);
    const std::int64_t visible_ms =
        visible_at_ms(context_, *state, row.value.version, step_deadline());
    if (visible_ms > now_ms) {
      if (group.visible.empty() && group.over.empty()) group.hidden_until_ms = visible_ms;
      return {};
    }
    MovedMessage found{.row_key = row.key,
                       .place = row.key.substr(kKindAt + 1),
                       .state = *state,
                       .version = row.value.version};
    (rules.is_over(*state) ? group.over : group.visible).push_back(std::move(found));
  }
  return {};
}

// At the same time, so that they cost one round of the quorum.
Outcome<void> FifoReceiver::look_at(std::vector<Group>& groups) {
  std::optional<Refusal> failure;
  TaskGroup looks(context_.scheduler);
  for (std::size_t i = 1; i < groups.size(); ++i) {
    looks.spawn("sqs group", [this, &group = groups[i], &failure] {
      if (const auto done = look_at(group); !done) failure = done.error();
    });
  }
  if (!groups.empty()) TRY(look_at(groups.front()));
  (void)looks.join(Deadline::never());  // Each has its own.
  if (failure) return *failure;
  return {};
}

// --- taking ---

Outcome<bool> FifoReceiver::take() {
  TRY(Groups groups, groups_due(std::min(messages_wanted(), kGroupsAtOnceMax())));
  TRY(look_at(groups.some));
  for (Group& group : groups.some) {
    if (!group.over.empty()) return set_aside_or_keep(std::move(group.over));
  }
  sort(groups.some);
  // An older one may lie behind those that nobody has looked at.
  const bool are_new = std::none_of(groups.some.begin(), groups.some.end(),
                                    [](const Group& group) { return group.is_filed(); });
  if (!groups.are_all && are_new && filed_in_a_row_ < kFilingsInARowMax()) {
    ++filed_in_a_row_;
    TRY(const bool has_filed, file(groups.some));
    if (has_filed) return true;
  }
  filed_in_a_row_ = 0;
  TRY(const bool has_taken, hand_out_groups(groups.some));
  TRY(const bool has_missed, tidy(groups.some));
  // Those that were looked at for nothing are no longer due, and the next ones have their turn.
  return has_taken || has_missed || !groups.are_all;
}

// The row may have been put again meanwhile; that does not matter, as the group stays among those
// that are due.
void FifoReceiver::add_filing(const Group& group, kv::Batch& batch) const {
  batch.mutations.push_back({group.due_row.key, std::nullopt});
  batch.mutations.push_back({due_key(queue_, group.waits_since(), group.id), Bytes(kFiled)});
}

// True if there was anything to file.
Outcome<bool> FifoReceiver::file(const std::vector<Group>& groups) {
  kv::Batch batch{.conditions = {is_current(queue_)}};
  for (const Group& group : groups) {
    if (!group.visible.empty()) add_filing(group, batch);
  }
  if (batch.mutations.empty()) return false;
  TRY(const auto outcome, context_.store.execute(std::move(batch), step_deadline()));
  if (!outcome.applied) become_outdated();
  TRY(tidy(groups));
  return true;
}

// Each group to one request: another one would have the second part of what is in flight.
Outcome<bool> FifoReceiver::hand_out_groups(const std::vector<Group>& groups) {
  std::vector<Handing> handings;
  kv::Batch batch{.conditions = {is_current(queue_)}};
  const kv::Timestamp now = context_.store.now();
  std::set<Bytes> taken;  // A group may have more than one due row.
  auto group = groups.begin();
  for (const auto& [number, request] : requests()) {
    if (request->stage != Request::Stage::waits || request->failure) continue;
    const std::int64_t visibility_ms = request->wish.visibility_ms;
    const kv::Timestamp due = now + std::chrono::milliseconds(visibility_ms);
    for (std::size_t left = request->wish.messages_most; left > 0 && group != groups.end();
         ++group) {
      if (group->visible.empty() || !taken.insert(group->id).second) continue;
      for (const MovedMessage& one : group->visible) {
        if (left == 0) break;
        --left;
        const MessageState state = one.state.received(visibility_ms, own_date_ms(context_));
        batch.conditions.push_back(version_is(one.row_key, one.version));
        batch.mutations.push_back({one.row_key, state.encode()});
        handings.push_back({number, {.place = one.place, .state = state, .due = due}});
      }
      for (const Group& same : groups) {
        if (same.id == group->id) batch.mutations.push_back({same.due_row.key, std::nullopt});
      }
      batch.mutations.push_back({due_key(queue_, due, group->id), Bytes()});
    }
    if (request->wish.attempt.empty()) continue;
    AttemptRecord attempt{.due = due};
    for (const Handing& handing : handings) {
      if (handing.request == number) attempt.places.push_back(handing.message.place);
    }
    if (attempt.places.empty()) continue;
    batch.mutations.push_back({attempt_key(queue_, request->wish.attempt), attempt.encode()});
  }
  if (handings.empty()) return false;
  for (const Group& left : groups) {
    if (!left.is_filed() && !left.visible.empty() && !taken.contains(left.id)) {
      add_filing(left, batch);
    }
  }
  TRY(const auto outcome, hand_out(std::move(handings), std::move(batch)));
  if (!outcome.applied) lost_one_ = context_.clock.now();
  return true;
}

// Groups without a visible message need not be looked at before they have one: when the first is
// visible again, or somebody sends or deletes, who writes the row anew. True if somebody did.
Outcome<bool> FifoReceiver::tidy(const std::vector<Group>& groups) {
  std::vector<const Group*> left;
  for (const Group& group : groups) {
    if (group.visible.empty()) left.push_back(&group);
  }
  bool has_changed = false;
  while (!left.empty()) {
    kv::Batch batch{.conditions = {is_current(queue_)}};
    for (const Group* const group : left) {
      batch.conditions.push_back(version_is(group->due_row.key, group->due_row.value.version));
      batch.mutations.push_back({group->due_row.key, std::nullopt});
      if (group->hidden_until_ms) {
        const kv::Timestamp due = kv::timestamp_of(*group->hidden_until_ms);
        batch.mutations.push_back({due_key(queue_, due, group->id), Bytes()});
        wake_at(*group->hidden_until_ms);
      }
    }
    TRY(const auto outcome, context_.store.execute(std::move(batch), step_deadline()));
    if (outcome.applied) return has_changed;
    if (outcome.failed_condition == 0) {
      become_outdated();
      return true;
    }
    has_changed = true;
    left.erase(left.begin() + static_cast<std::ptrdiff_t>(outcome.failed_condition - 1));
  }
  return has_changed;
}

// As if they had not been received.
void FifoReceiver::put_back(std::vector<ReceivedMessage> messages) {
  kv::Batch batch{.conditions = {exists(mark_key(queue_))}};
  for (const ReceivedMessage& one : messages) {
    Bytes key = ordered_key(queue_, one.place);
    batch.conditions.push_back(version_is(key, one.version));
    batch.mutations.push_back({std::move(key), one.state.put_back().encode()});
    batch.mutations.push_back(
        {due_key(queue_, kv::Timestamp(), one.place.substr(0, kGroupOctets)), Bytes()});
  }
  // If it fails, the messages come back when their visibility is over.
  (void)context_.store.execute(std::move(batch), step_deadline());
}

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
                         visible_at_ms(context, *state, rows[i]->version, deadline) > now_ms;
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
