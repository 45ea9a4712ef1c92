// An entry and its item lie in different partitions. The items are right, and the entries follow.
// Tested by tests/core/dynamodb/repair_test.cc.
#include <algorithm>
#include <utility>

#include "core/dynamodb/jobs/table_repair.h"
#include "core/dynamodb/store/index_entries.h"
#include "core/dynamodb/store/table_keys.h"
#include "core/dynamodb/values/item_record.h"
#include "core/runtime/knob.h"

namespace keelson::api::dynamodb {

namespace {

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
    static constexpr Knob<std::size_t> kRowsAtOnce{"dynamodb.index_repair.rows_at_once", 8, 2};
    for (std::size_t first = 0; first < pairs.size(); first += kRowsAtOnce()) {
      std::vector<Bytes> keys;
      for (std::size_t i = first; i < std::min(first + kRowsAtOnce(), pairs.size()); ++i) {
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

}  // namespace

Result<void> repair_indexes(RepairPass& pass) {
  return pass.for_each_row(table_records(), [&](const kv::ScannedRow& row) {
    return pass.attempt("table", name_of_table_record(row.key),
                        [&] { return repair_indexes_of(pass, row.key); });
  });
}

}  // namespace keelson::api::dynamodb
