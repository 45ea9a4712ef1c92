// Tested by tests/core/sqs/repair_test.cc.
#include "core/sqs/jobs/queue_repair.h"

#include <algorithm>
#include <set>
#include <utility>

#include "core/kv/spread.h"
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
  // What is left of a doubtful record gets a new version, so that no node keeps the old one.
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
  if (!facts.has_mark && !facts.is_deleted && pass.has_gaps(queue_records())) {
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

}  // namespace keelson::api::sqs
