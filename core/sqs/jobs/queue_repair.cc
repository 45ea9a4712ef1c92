// Tested by tests/core/sqs/repair_test.cc.
#include "core/sqs/jobs/queue_repair.h"

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "core/kv/spread.h"
#include "core/sqs/store/message.h"
#include "core/sqs/store/queue_keys.h"
#include "core/sqs/store/queue_store.h"

namespace keelson::api::sqs {

namespace {

constexpr Damage kContentLost{"queue", "messages_lost", true,
                              "its messages were lost or deleted, in whole or in part"};
constexpr Damage kChangeLost{"queue", "settings_lost", true,
                             "the latest change of its settings was lost"};
constexpr Damage kMarkBehind{"queue", "settings_restored", false,
                             "its record and its messages agree again, on the newest settings"};
constexpr Damage kQueueRestored{"queue", "record_restored", false,
                                "its record was lost, and was restored from a copy"};
constexpr Damage kQueueRenamed{"queue", "renamed", false,
                               "another queue has taken its name, so it has this one now"};
constexpr Damage kQueueLost{"queue", "record_lost", true,
                            "the record of the queue with this id was lost. Its messages are "
                            "kept, but cannot be received. `keelsonctl recover --discard ID` "
                            "removes them"};
constexpr Damage kQueueDeleted{"queue", "deleted_again", false,
                               "it was deleted or purged, and what had come back was removed"};

// Returns nothing unless the copy was written with the mark.
Result<std::optional<Queue>> valid_copy(const RepairPass::Value& mark,
                                        const RepairPass::Value& copy) {
  if (!mark || !copy || copy->version != mark->version) return std::optional<Queue>();
  TRY(Queue queue, Queue::decode(copy->value, copy->version));
  return std::optional(std::move(queue));
}

Result<void> repair_mark(RepairPass& pass, const std::string& name) {
  const Bytes key = queue_record_key(name);
  TRY(const RepairPass::Value record, pass.get_one(key));
  if (!record) return {};
  TRY(Queue queue, Queue::decode(record->value, record->version));
  TRY(const auto rows,
      pass.get({key, mark_key(queue), record_copy_key(queue), left_behind_key(queue)}));
  if (!rows[0] || rows[0]->version != record->version) return changed_during_repair();
  const RepairPass::Value& mark = rows[1];
  TRY(std::optional<Queue> copy, valid_copy(mark, rows[2]));
  // The remains of a doubtful record get a new version, so that no node keeps the old one.
  if (copy && copy->version == queue.version && !rows[3] && !pass.has_gaps(only(key))) return {};

  if (copy && copy->version > queue.version) queue = *std::move(copy);
  queue.name = name;
  if (!mark) {
    TRY(pass.report(kContentLost, name));
  } else if (mark->version != record->version) {
    TRY(pass.report(mark->version > queue.version ? kChangeLost : kMarkBehind, name));
  }
  kv::Batch batch{.conditions = {version_is(key, record->version)},
                  .mutations = write_queue(queue)};
  // The janitor would empty a queue that the catalogue also lists as deleted.
  if (rows[3]) batch.mutations.push_back({left_behind_key(queue), std::nullopt});
  return pass.commit(std::move(batch));
}

// --- contents that no record refers to ---

struct StrayContent {
  ContentKeys keys;
  bool is_deleted = false;
  std::uint64_t version = 0;  // That of its mark.
};

// The messages lie in the spread of the queue's name, so the new name must have the same one.
std::string next_free_name(const Queue& queue, std::uint64_t& number) {
  constexpr std::size_t kKeptNameBytes = 50;
  const std::string stem = queue.name.substr(0, std::min(queue.name.find('.'), kKeptNameBytes));
  const Bytes spread = kv::spread(queue.name);
  while (true) {
    std::string name = stem + "-recovered-" + std::to_string(++number);
    if (queue.is_fifo()) name += ".fifo";
    if (kv::spread(name) == spread) return name;
  }
}

// An older record of the same name was purged or deleted before this content began. A newer queue
// may have been created since the recovery, so both stay. Returns false if a later purge is known.
Result<bool> restore_queue(RepairPass& pass, const Queue& copy) {
  Queue queue = copy;
  kv::Batch batch{.conditions = {is_current(copy)}};
  for (std::uint64_t number = 0;;) {
    TRY(const RepairPass::Value record, pass.get_one(queue_record_key(queue.name)));
    if (record) {
      TRY(const Queue holder, Queue::decode(record->value, record->version));
      if (holder.content == queue.content) return true;
      if (holder.id == queue.id && holder.purged_ms > queue.purged_ms) return false;
      if (number > 0 || holder.version > queue.version) {
        queue.name = next_free_name(copy, number);
        queue.id = pass.random().identifier();
        continue;
      }
      batch.mutations = {{mark_key(holder), std::nullopt}, {left_behind_key(holder), Bytes()}};
    }
    batch.conditions.push_back(is_unchanged(queue_record_key(queue.name), record));
    break;
  }
  TRY(queue.name == copy.name ? pass.report(kQueueRestored, copy.name)
                              : pass.report(kQueueRenamed, copy.name, queue.name));
  std::ranges::move(write_queue(queue), std::back_inserter(batch.mutations));
  TRY(pass.commit(std::move(batch)));
  return true;
}

std::string id_of(const ContentKeys& keys) {
  return to_hex(content_of_key(keys.mark()));
}

Result<void> repair_stray(RepairPass& pass, const StrayContent& stray) {
  const Bytes mark = stray.keys.mark();
  TRY(const auto rows, pass.get({mark, stray.keys.record_copy()}));
  TRY(const std::optional<Queue> copy, valid_copy(rows[0], rows[1]));
  const Stray facts{.has_mark = rows[0].has_value(),
                    .has_copy = copy.has_value(),
                    .is_deleted = stray.is_deleted,
                    .is_catalogue_in_doubt = pass.is_in_doubt(queue_records()),
                    .are_marks_in_doubt = pass.is_in_doubt(only(mark))};
  const std::string name = copy ? copy->name : id_of(stray.keys);
  // Damage may have taken both the record and the mark. A new mark keeps the messages for good.
  const bool is_damaged =
      pass.has_gaps(queue_records()) || (facts.is_catalogue_in_doubt && pass.has_gaps(only(mark)));
  if (!facts.has_mark && !facts.is_deleted && is_damaged) {
    TRY(pass.report(kQueueLost, name));
    return pass.commit({.mutations = {{mark, Bytes()}}});
  }
  if (facts.fate() == Stray::Fate::keep) return pass.report(kQueueLost, name);
  if (facts.fate() == Stray::Fate::restore) {
    TRY(const bool is_restored, restore_queue(pass, *copy));
    if (is_restored) return {};
  }
  if (facts.has_mark) {
    TRY(pass.report(kQueueDeleted, name));
    TRY(pass.commit(
        {.conditions = {is_unchanged(mark, rows[0])}, .mutations = {{mark, std::nullopt}}}));
  }
  return pass.remove_all(stray.keys.all(), {is_absent(mark)});
}

// The contents are found first. So the catalogue, as it is read afterwards, lacks none of them
// merely because it is new. Returns the newest first, because that one keeps a disputed name.
Result<std::vector<StrayContent>> find_strays(RepairPass& pass) {
  TRY(const std::vector<Bytes> prefixes,
      pass.prefixes_of(ContentKeys::kService, [](BytesView) { return kKindAt; }));
  std::set<Bytes> found(prefixes.begin(), prefixes.end());
  bool are_all_read = true;
  TRY(pass.for_each_row(queue_records(), [&](const kv::ScannedRow& row) -> Result<void> {
    const auto queue = Queue::decode(row.value.value, row.value.version);
    if (queue) found.erase(ContentKeys::of(*queue).prefix);
    are_all_read = are_all_read && queue.has_value();
    return {};
  }));
  std::vector<StrayContent> strays;
  if (!are_all_read) return strays;  // Any content may belong to that record.
  std::set<Bytes> deleted;
  TRY(pass.for_each_row(left_behind_keys(), [&](const kv::ScannedRow& row) -> Result<void> {
    deleted.insert(content_left_behind(row.key).from);
    return {};
  }));
  for (const Bytes& prefix : found) {
    const ContentKeys keys{prefix};
    TRY(const RepairPass::Value mark, pass.get_one(keys.mark()));
    const bool is_deleted = deleted.contains(prefix) || pass.is_discarded(id_of(keys));
    strays.push_back({keys, is_deleted, mark ? mark->version : 0});
  }
  std::ranges::stable_sort(strays, std::greater(), &StrayContent::version);
  return strays;
}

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

// Nothing has torn a message that was sent during the repair. One read for each would also keep the
// scan from ever catching up with busy senders.
bool is_sent_since(const Queue& queue, const kv::ScannedRow& state, kv::Timestamp begun) {
  return !queue.is_fifo() && state.value.version > begun.value &&
         place_of_state_row(queue, state.key) > encode_due(begun);
}

Result<void> match_states(RepairPass& pass, const Queue& queue, kv::Timestamp begun,
                          Unmatched& unmatched) {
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
    if (unmatched.erase(place) > 0 || is_sent_since(queue, row, begun)) return {};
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
  const kv::Timestamp begun = pass.store().now();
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
  TRY(match_states(pass, queue, begun, unmatched));
  // A client that shortens a visibility timeout moves a state to where the scan has been.
  if (!unmatched.empty()) TRY(match_states(pass, queue, begun, unmatched));
  for (const auto& [place, state] : unmatched) TRY(make_visible(pass, queue, place, state));
  return {};
}

}  // namespace

// The strays come first: their age is compared with that of records which are not yet rewritten.
Result<void> repair_queues(RepairPass& pass) {
  TRY(const std::vector<StrayContent> strays, find_strays(pass));
  for (const StrayContent& stray : strays) {
    TRY(pass.attempt("queue", id_of(stray.keys), [&] { return repair_stray(pass, stray); }));
  }
  return pass.for_each_row(queue_records(), [&](const kv::ScannedRow& row) {
    const std::string name = name_of_queue_record(row.key);
    return pass.attempt("queue", name, [&] { return repair_mark(pass, name); });
  });
}

// A shard may end inside a queue, between its messages and their states. A state without a message
// would stop receivers, and a message without a state would never be received or removed.

Result<void> repair_messages(RepairPass& pass) {
  return pass.for_each_row(queue_records(), [&](const kv::ScannedRow& row) {
    return pass.attempt("queue", name_of_queue_record(row.key),
                        [&] { return repair_messages_of(pass, row); });
  });
}

}  // namespace keelson::api::sqs
