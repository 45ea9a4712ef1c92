// Tested by tests/core/dynamodb/repair_test.cc.
#include "core/dynamodb/jobs/table_repair.h"

#include <algorithm>
#include <map>
#include <utility>

#include "core/dynamodb/operations/tables.h"
#include "core/dynamodb/store/left_behind.h"
#include "core/dynamodb/store/table_keys.h"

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
  // What is left of a doubtful record gets a new version, so that no node keeps the old one.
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

// Damage may have taken both the record and the marks. A new mark keeps the items for good.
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
  if (!facts.has_mark && !facts.is_deleted && pass.has_gaps(table_records())) {
    return keep_items(pass, stray);
  }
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

}  // namespace keelson::api::dynamodb
