// Tested by tests/core/dynamodb/repair_test.cc.
#include "core/dynamodb/jobs/table_repair.h"

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "core/dynamodb/operations/tables.h"
#include "core/dynamodb/store/index_entries.h"
#include "core/dynamodb/store/left_behind.h"
#include "core/dynamodb/store/stream_catalogue.h"
#include "core/dynamodb/store/stream_shard.h"
#include "core/dynamodb/store/table_keys.h"
#include "core/dynamodb/values/item_record.h"
#include "core/runtime/knob.h"

namespace keelson::api::dynamodb {

namespace {

constexpr Damage kPartitionLost{"table", "partition_lost", true,
                                "a partition was lost or deleted, so items may be missing"};
constexpr Damage kChangeLost{"table", "settings_lost", true,
                             "the latest change of its settings was lost"};
constexpr Damage kMarksBehind{"table", "settings_restored", false,
                              "its record and its partitions agree again, on the newest settings"};
constexpr Damage kTableRestored{"table", "record_restored", false,
                                "its record was lost, and was restored from a partition"};
constexpr Damage kTableRenamed{"table", "renamed", false,
                               "another table has taken its name, so it has this one now"};
constexpr Damage kTableLost{"table", "record_lost", true,
                            "the record of the table with this id was lost. Its items are kept, "
                            "but cannot be read. `keelsonctl recover --discard ID` removes them"};
constexpr Damage kTableDeleted{"table", "deleted_again", false,
                               "it was deleted, and what had come back was removed"};

// What the partitions of one table say about it, at one moment.
struct Marks {
  std::vector<kv::Condition> unchanged = {};
  std::vector<std::uint64_t> versions = {};  // One for each mark that exists.
  std::size_t copies = 0;
  std::optional<Table> newest = {};  // The newest of the copies.
  bool are_in_doubt = true;
};

Result<Marks> read_marks(RepairPass& pass, const std::vector<PartitionKeys>& partitions) {
  std::vector<Bytes> keys;
  for (const PartitionKeys& partition : partitions) {
    keys.push_back(partition.mark());
    keys.push_back(partition.record_copy());
  }
  TRY(const auto rows, pass.get(keys));
  Marks marks;
  for (std::size_t i = 0; i < rows.size(); i += 2) {
    const RepairPass::Value& mark = rows[i];
    const RepairPass::Value& copy = rows[i + 1];
    marks.unchanged.push_back(is_unchanged(keys[i], mark));
    if (!mark) continue;
    marks.versions.push_back(mark->version);
    marks.are_in_doubt = marks.are_in_doubt && pass.is_in_doubt(only(keys[i]));
    if (!copy || copy->version != mark->version) continue;
    ++marks.copies;
    if (marks.newest && marks.newest->version >= copy->version) continue;
    TRY(marks.newest, Table::decode(copy->value, copy->version));
  }
  return marks;
}

// --- tables that have a record ---

// The janitor would empty a table or an index that the catalogue also lists as deleted.
Result<void> cancel_removals(RepairPass& pass, const Table& table) {
  std::vector<Bytes> keys{leave_table_behind(table).key};
  for (const Index& index : table.indexes) keys.push_back(leave_index_behind(table, index).key);
  TRY(const auto rows, pass.get(keys));
  kv::Batch batch{.conditions = {version_is(table_record_key(table.name), table.version)}};
  for (std::size_t i = 0; i < keys.size(); ++i) {
    if (rows[i]) batch.mutations.push_back({keys[i], std::nullopt});
  }
  return batch.mutations.empty() ? Result<void>() : pass.commit(std::move(batch));
}

Result<void> repair_marks(RepairPass& pass, const std::string& name) {
  const Bytes key = table_record_key(name);
  TRY(const RepairPass::Value record, pass.get_one(key));
  if (!record) return {};
  TRY(Table table, Table::decode(record->value, record->version));
  std::vector<PartitionKeys> partitions;
  for (std::uint32_t i = 0; i < table.partitions; ++i) {
    partitions.push_back(PartitionKeys::of(table, i));
  }
  TRY(Marks marks, read_marks(pass, partitions));
  TRY(const RepairPass::Value again, pass.get_one(key));
  if (!again || again->version != record->version) return changed_during_repair();
  const auto current = static_cast<std::size_t>(std::ranges::count(marks.versions, table.version));
  // The remains of a doubtful record get a new version, so that no node keeps the old one.
  if (current == partitions.size() && marks.copies == current && !pass.has_gaps(only(key))) {
    return cancel_removals(pass, table);
  }

  if (marks.newest && marks.newest->version > table.version) table = *std::move(marks.newest);
  table.name = name;
  if (marks.versions.size() < partitions.size()) TRY(pass.report(kPartitionLost, name));
  if (std::ranges::any_of(marks.versions, [&](auto version) { return version > table.version; })) {
    TRY(pass.report(kChangeLost, name));
  } else if (current < marks.versions.size()) {
    TRY(pass.report(kMarksBehind, name));
  }
  kv::Batch batch{.conditions = {version_is(key, record->version)}};
  write_table(table, batch.mutations);
  TRY(const kv::BatchOutcome outcome, pass.execute(std::move(batch)));
  if (!outcome.applied) return changed_during_repair();
  table.version = outcome.version;
  return cancel_removals(pass, table);
}

// --- tables that have none ---

struct StrayTable {
  Bytes id;  // The part of it that keys have.
  std::vector<PartitionKeys> partitions;
  bool is_deleted = false;
  std::uint64_t version = 0;  // That of its newest mark.
};

// An older table of the same name was deleted before this one was created. A newer one may have
// been created since the recovery, so both stay.
Result<void> restore_table(RepairPass& pass, Marks marks) {
  constexpr std::size_t kKeptNameBytes = 200;
  Table table = *std::move(marks.newest);
  const std::string name = table.name;
  kv::Batch batch{.conditions = std::move(marks.unchanged)};
  for (int number = 1;; ++number) {
    TRY(const RepairPass::Value record, pass.get_one(table_record_key(table.name)));
    if (record) {
      TRY(const Table holder, Table::decode(record->value, record->version));
      if (holder.id == table.id) return {};
      if (number > 1 || holder.version > table.version) {
        table.name = name.substr(0, kKeptNameBytes) + "-recovered-" + std::to_string(number);
        table.stream.reset();  // A stream's ARN has the name in it.
        continue;
      }
      abandon_partitions(holder, batch.mutations);
    }
    batch.conditions.push_back(is_unchanged(table_record_key(table.name), record));
    break;
  }
  TRY(table.name == name ? pass.report(kTableRestored, name)
                         : pass.report(kTableRenamed, name, table.name));
  if (marks.versions.size() < table.partitions) TRY(pass.report(kPartitionLost, table.name));
  write_table(table, batch.mutations);
  return pass.commit(std::move(batch));
}

// Damage may have taken both the record and the marks, at once or in two recoveries. A new mark
// keeps the items for good.
Result<void> keep_items(RepairPass& pass, const StrayTable& stray) {
  for (const PartitionKeys& partition : stray.partitions) {
    TRY(const auto row, pass.first_key(partition.all_but_streams()));
    if (!row) continue;
    TRY(pass.report(kTableLost, to_hex(stray.id)));
    return pass.commit({.mutations = {{partition.mark(), Bytes()}}});
  }
  return {};
}

Result<void> repair_stray(RepairPass& pass, const StrayTable& stray) {
  TRY(Marks marks, read_marks(pass, stray.partitions));
  const Stray facts{.has_mark = !marks.versions.empty(),
                    .has_copy = marks.newest.has_value(),
                    .is_deleted = stray.is_deleted,
                    .is_catalogue_in_doubt = pass.is_in_doubt(table_records()),
                    .are_marks_in_doubt = marks.are_in_doubt};
  const std::string name = marks.newest ? marks.newest->name : to_hex(stray.id);
  const auto has_lost_mark = [&](const PartitionKeys& partition) {
    return facts.is_catalogue_in_doubt && pass.has_gaps(only(partition.mark()));
  };
  const bool is_damaged =
      pass.has_gaps(table_records()) || std::ranges::any_of(stray.partitions, has_lost_mark);
  if (!facts.has_mark && !facts.is_deleted && is_damaged) return keep_items(pass, stray);
  if (facts.fate() == Stray::Fate::keep) return pass.report(kTableLost, name);
  if (facts.fate() == Stray::Fate::restore) return restore_table(pass, std::move(marks));
  if (facts.has_mark) {
    TRY(pass.report(kTableDeleted, name));
    kv::Batch batch{.conditions = std::move(marks.unchanged)};
    for (const PartitionKeys& partition : stray.partitions) {
      batch.mutations.push_back({partition.mark(), std::nullopt});
    }
    TRY(pass.commit(std::move(batch)));
  }
  for (const PartitionKeys& partition : stray.partitions) {
    TRY(pass.remove_all(partition.all_but_streams(), {is_absent(partition.mark())}));
  }
  return {};
}

// The partitions are found first. So the catalogue, as it is read afterwards, lacks none of them
// merely because it is new. Returns the newest first, because that one keeps a disputed name.
Result<std::vector<StrayTable>> find_strays(RepairPass& pass) {
  TRY(const std::vector<Bytes> prefixes, pass.prefixes_of(PartitionKeys::kService, [](BytesView) {
    return PartitionKeys::kPrefixBytes;
  }));
  std::map<Bytes, std::vector<PartitionKeys>> found;
  for (const Bytes& prefix : prefixes) {
    found[Bytes(parse_table_key(prefix).table_id)].push_back({prefix});
  }
  bool are_all_read = true;
  TRY(pass.for_each_row(table_records(), [&](const kv::ScannedRow& row) -> Result<void> {
    const auto table = Table::decode(row.value.value, row.value.version);
    if (table) found.erase(table->id.substr(0, kTableIdOctets));
    are_all_read = are_all_read && table.has_value();
    return {};
  }));
  std::vector<StrayTable> strays;
  if (!are_all_read) return strays;  // Any partition may belong to that record.
  for (auto& [id, partitions] : found) {
    StrayTable stray{id, std::move(partitions)};
    TRY(const auto left, pass.first_key(beginning_with(left_behind_key(id))));
    stray.is_deleted = left && left->size() == left_behind_key(id + id).size();  // Not an index.
    stray.is_deleted = stray.is_deleted || pass.is_discarded(to_hex(id));
    for (const PartitionKeys& partition : stray.partitions) {
      TRY(const RepairPass::Value mark, pass.get_one(partition.mark()));
      if (mark) stray.version = std::max(stray.version, mark->version);
    }
    strays.push_back(std::move(stray));
  }
  std::ranges::stable_sort(strays, std::greater(), &StrayTable::version);
  return strays;
}

constexpr Damage kIndexCorrected{"table", "index_corrected", false,
                                 "this index disagreed with the items, and was corrected"};

class IndexRepair {
 public:
  IndexRepair(RepairPass& pass, const Table& table, const Index& index)
      : pass_(pass), table_(table), index_(index) {}

  // Finds entries that are missing or wrong.
  Result<void> check_items(const RepairPass::Rows& rows) {
    std::vector<Pair> pairs;
    for (const kv::ScannedRow& row : rows) {
      TRY(const Item item, decode_item(row.value.value));
      if (!entry_of(table_, index_, item)) continue;
      pairs.push_back({row.key, entries().row_key(item), row.value});
    }
    return check(pairs, /*has_items=*/true);
  }

  // Finds entries that no item accounts for.
  Result<void> check_entries(const RepairPass::Rows& rows) {
    std::vector<Pair> pairs;
    for (const kv::ScannedRow& row : rows) {
      TRY(const Item entry,
          is_lost_row(row.value) ? entries().attributes_in(row.key) : decode_item(row.value.value));
      if (!key_of_item(table_, entry)) return Error{ErrorCode::corrupt, "an entry without a key"};
      pairs.push_back({RowSpace{table_}.row_key(entry), row.key, row.value});
    }
    return check(pairs, /*has_items=*/false);
  }

 private:
  using Value = RepairPass::Value;

  struct Pair {
    Bytes item_key;
    Bytes entry_key;
    Value scanned;  // One of the two rows.
  };

  RowSpace entries() const { return {table_, &index_}; }

  // The two rows are of different moments here, so a difference is only a suspicion.
  Result<void> check(const std::vector<Pair>& pairs, bool has_items) {
    // Each may have 400 KB.
    static constexpr Knob<std::size_t> kPairsAtOnce{"dynamodb.index_repair.rows_at_once", 8, 2};
    for (std::size_t first = 0; first < pairs.size(); first += kPairsAtOnce()) {
      std::vector<Bytes> keys;
      for (std::size_t i = first; i < std::min(first + kPairsAtOnce(), pairs.size()); ++i) {
        keys.push_back(has_items ? pairs[i].entry_key : pairs[i].item_key);
      }
      TRY(const auto others, pass_.get_around_lost(keys));
      for (std::size_t i = 0; i < others.size(); ++i) {
        const Pair& pair = pairs[first + i];
        TRY(const auto change, has_items ? correction(pair, pair.scanned, others[i])
                                         : correction(pair, others[i], pair.scanned));
        if (change) TRY(pass_.attempt("table", table_.name, [&] { return correct(pair); }));
      }
    }
    return {};
  }

  // Returns nothing if the entry is as the item requires.
  Result<std::optional<kv::Mutation>> correction(const Pair& pair, const Value& item_row,
                                                 const Value& entry_row) const {
    // An entry that is older than its lost item is doubtful. Readers take an empty one for lost.
    if (item_row && is_lost_row(*item_row)) {
      const bool is_doubtful =
          entry_row && !is_lost_row(*entry_row) && entry_row->version < item_row->version;
      return is_doubtful ? std::optional(kv::Mutation{pair.entry_key, Bytes()}) : std::nullopt;
    }
    std::optional<Item> wanted;
    std::optional<Item> stored;
    if (item_row) {
      TRY(const Item item, decode_item(item_row->value));
      wanted = entry_of(table_, index_, item);
      if (wanted && entries().row_key(*wanted) != pair.entry_key) wanted.reset();
    }
    if (entry_row) {
      TRY(stored, is_lost_row(*entry_row) ? Item() : decode_item(entry_row->value));
    }
    if (wanted == stored) return std::optional<kv::Mutation>();
    return std::optional(
        kv::Mutation{pair.entry_key, wanted ? std::optional(encode_item(*wanted)) : std::nullopt});
  }

  Result<void> correct(const Pair& pair) {
    const Bytes mark = mark_key(table_, 0);
    TRY(const auto rows, pass_.get_around_lost({pair.item_key, pair.entry_key, mark}));
    // Another change of the table leaves the index as it is, but a deletion may not.
    if (!rows[2]) return {};
    if (rows[2]->version != table_.version) {
      TRY(const Value record, pass_.get_one(table_record_key(table_.name)));
      if (!record) return {};
      TRY(const Table now, Table::decode(record->value, record->version));
      if (std::ranges::count(now.indexes, index_.id, &Index::id) == 0) return {};
    }
    TRY(const auto change, correction(pair, rows[0], rows[1]));
    if (!change) return {};
    if (!index_.is_backfilling) TRY(pass_.report(kIndexCorrected, table_.name, index_.name));
    return pass_.commit(
        {.conditions = {is_unchanged(pair.item_key, rows[0]), is_unchanged(pair.entry_key, rows[1]),
                        is_unchanged(mark, rows[2])},
         .mutations = {*change}});
  }

  RepairPass& pass_;
  const Table& table_;
  const Index& index_;
};

// If the creation of an index was lost, the next index gets its id, and would inherit its entries.
Result<void> remove_unknown_indexes(RepairPass& pass, const Table& table, std::uint32_t partition) {
  const kv::KeyRange all = PartitionKeys::of(table, partition).entries();
  TRY(const std::vector<Bytes> prefixes,
      pass.prefixes(all, [&](BytesView) { return all.from.size() + sizeof(std::uint16_t); }));
  for (const Bytes& prefix : prefixes) {
    const auto has_prefix = [&](const Index& index) {
      return RowSpace{table, &index}.rows(partition).from == prefix;
    };
    if (std::ranges::any_of(table.indexes, has_prefix)) continue;
    TRY(pass.remove_all(beginning_with(prefix),
                        {version_is(mark_key(table, partition), table.version)}));
  }
  return {};
}

bool is_table_in_doubt(const RepairPass& pass, const Table& table) {
  for (std::uint32_t i = 0; i < table.partitions; ++i) {
    if (pass.is_in_doubt(partition_range(table.id, i, table.partitions))) return true;
  }
  return pass.is_in_doubt(catalogue_keys());
}

Result<void> repair_indexes_of(RepairPass& pass, const Bytes& record_key) {
  TRY(const RepairPass::Value record, pass.get_one(record_key));
  if (!record) return {};
  TRY(const Table table, Table::decode(record->value, record->version));
  if (!is_table_in_doubt(pass, table)) return {};
  for (std::uint32_t i = 0; i < table.partitions; ++i) TRY(remove_unknown_indexes(pass, table, i));
  for (const Index& index : table.indexes) {
    IndexRepair repair(pass, table, index);
    for (std::uint32_t i = 0; i < table.partitions; ++i) {
      TRY(pass.for_each_page(
          RowSpace{table, &index}.rows(i),
          [&](const auto& rows) { return repair.check_entries(rows); }, /*with_lost=*/true));
      TRY(pass.for_each_page(RowSpace{table}.rows(i),
                             [&](const auto& rows) { return repair.check_items(rows); }));
    }
  }
  return {};
}

constexpr Damage kStreamRestored{"table", "stream_restored", false,
                                 "the list of streams agrees with the table again"};
constexpr Damage kRecordsLost{"table", "stream_records_lost", true,
                              "records of the stream with this label were lost"};

// A table's enabled stream has a row that says so.
Result<void> list_stream(RepairPass& pass, const Bytes& record_key) {
  TRY(const RepairPass::Value record, pass.get_one(record_key));
  if (!record) return {};
  TRY(const Table table, Table::decode(record->value, record->version));
  if (!table.has_stream()) return {};
  const kv::Mutation wanted = catalogue_row(table);
  TRY(const RepairPass::Value row, pass.get_one(wanted.key));
  if (row) {
    TRY(const Table listed, Table::decode(row->value, row->version));
    if (listed.has_stream()) return {};
  }
  TRY(pass.commit({.conditions = {version_is(record_key, table.version)}, .mutations = {wanted}}));
  return pass.report(kStreamRestored, table.name);
}

// A stream that no table writes to would stay open, and so never be removed.
Result<void> close_if_abandoned(RepairPass& pass, Table stream) {
  if (!stream.has_stream()) return {};
  const Bytes record_key = table_record_key(stream.name);
  TRY(const RepairPass::Value record, pass.get_one(record_key));
  if (record) {
    TRY(const Table table, Table::decode(record->value, record->version));
    const bool is_written = table.id == stream.id && table.has_stream() &&
                            table.stream->created_ms == stream.stream->created_ms;
    if (is_written) return {};
  }
  const kv::Mutation closed = close_stream(stream);
  TRY(pass.commit(
      {.conditions = {is_unchanged(record_key, record), version_is(closed.key, stream.version)},
       .mutations = {closed}}));
  return pass.report(kStreamRestored, stream.name);
}

// In a torn shard a number without its change would stop all readers, and a change without a number
// would never be trimmed. The scans follow the way that a record takes, so they miss none.
Result<void> match_changes(RepairPass& pass, const Table& stream, const Bytes& prefix) {
  constexpr std::size_t kSizeBytes = sizeof(std::uint32_t);
  const std::string label = stream_name_of(stream).label;
  std::set<Bytes> unmatched;
  const auto note = [&](const RepairPass::Rows& rows) {
    for (const kv::ScannedRow& row : rows) unmatched.insert(row.key);
    return Result<void>();
  };
  TRY(pass.for_each_page(beginning_with(prefix + kChangeRow), note, /*with_lost=*/true));
  const auto match = [&](const kv::ScannedRow& row) -> Result<void> {
    const bool is_numbered = row.key[prefix.size()] == kNumberedRow;
    const Bytes change =
        prefix + kChangeRow +
        (is_numbered ? row.value.value.substr(kSizeBytes) : row.key.substr(prefix.size() + 1));
    if (unmatched.erase(change) > 0) return {};
    TRY(const auto found, pass.get_around_lost({change}));
    if (found[0]) return {};
    TRY(pass.report(kRecordsLost, stream.name, label));
    return pass.commit({.conditions = {exists(row.key)}, .mutations = {{row.key, std::nullopt}}});
  };
  TRY(pass.for_each_row(beginning_with(prefix + kUnnumberedRow), match));
  TRY(pass.for_each_row(beginning_with(prefix + kNumberedRow), match));
  if (!unmatched.empty()) TRY(pass.report(kRecordsLost, stream.name, label));
  for (const Bytes& change : unmatched) TRY(pass.commit({.mutations = {{change, std::nullopt}}}));
  return {};
}

// Takes the stream's shards out of `strays`.
Result<void> repair_stream(RepairPass& pass, TableStore& store, const Bytes& key,
                           std::set<Bytes>& strays) {
  TRY(const RepairPass::Value row, pass.get_one(key));
  if (!row) return {};
  TRY(const Table stream, Table::decode(row->value, row->version));
  if (!stream.stream) return Error{ErrorCode::corrupt, "the row of a stream"};
  for (std::uint32_t partition = 0; partition < stream.partitions; ++partition) {
    const Bytes prefix = stream_prefix(stream, partition);
    strays.erase(prefix);
    const kv::Mutation bounds = StreamShard(store, stream, partition).creation();
    TRY(const RepairPass::Value found, pass.get_one(bounds.key));
    if (!found) {
      TRY(pass.report(kRecordsLost, stream.name, stream_name_of(stream).label));
      TRY(pass.commit({.conditions = {is_absent(bounds.key), version_is(key, row->version)},
                       .mutations = {bounds}}));
    }
    if (pass.may_disagree(beginning_with(prefix))) TRY(match_changes(pass, stream, prefix));
  }
  return close_if_abandoned(pass, stream);
}

Result<std::set<Bytes>> find_shards(RepairPass& pass) {
  TRY(const std::vector<Bytes> partitions, pass.prefixes_of(PartitionKeys::kService, [](BytesView) {
    return PartitionKeys::kPrefixBytes;
  }));
  std::set<Bytes> shards;
  for (const Bytes& partition : partitions) {
    const kv::KeyRange all = PartitionKeys{partition}.streams();
    TRY(const std::vector<Bytes> some,
        pass.prefixes(all, [&](BytesView) { return all.from.size() + sizeof(std::uint64_t); }));
    shards.insert(some.begin(), some.end());
  }
  return shards;
}

}  // namespace

// The strays come first: their age is compared with that of records which are not yet rewritten.
Result<void> repair_tables(RepairPass& pass) {
  TRY(const std::vector<StrayTable> strays, find_strays(pass));
  for (const StrayTable& stray : strays) {
    TRY(pass.attempt("table", to_hex(stray.id), [&] { return repair_stray(pass, stray); }));
  }
  return pass.for_each_row(table_records(), [&](const kv::ScannedRow& row) {
    const std::string name = name_of_table_record(row.key);
    return pass.attempt("table", name, [&] { return repair_marks(pass, name); });
  });
}

// An entry and its item lie in different partitions. The items are right, and the entries follow.

Result<void> repair_indexes(RepairPass& pass) {
  return pass.for_each_row(table_records(), [&](const kv::ScannedRow& row) {
    return pass.attempt("table", name_of_table_record(row.key),
                        [&] { return repair_indexes_of(pass, row.key); });
  });
}

// A shard that the catalogue does not list has no ARN, and no janitor would trim it.
Result<void> repair_streams(RepairPass& pass, Scheduler& scheduler) {
  TableStore store(scheduler, pass.store(), pass.random());
  TRY(std::set<Bytes> strays, find_shards(pass));
  TRY(pass.for_each_row(table_records(), [&](const kv::ScannedRow& row) {
    return pass.attempt("table", name_of_table_record(row.key),
                        [&] { return list_stream(pass, row.key); });
  }));
  bool are_all_read = true;
  TRY(pass.for_each_row(stream_keys(), [&](const kv::ScannedRow& row) {
    are_all_read = are_all_read && decode_stream(row.value).has_value();
    return pass.attempt("table", row.key.substr(stream_keys().from.size()),
                        [&] { return repair_stream(pass, store, row.key, strays); });
  }));
  if (!are_all_read || pass.has_gaps(stream_keys())) return {};
  for (const Bytes& shard : strays) TRY(pass.remove_all(beginning_with(shard)));
  return {};
}

}  // namespace keelson::api::dynamodb
