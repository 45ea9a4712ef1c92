// Where tables, items and index entries lie in the store.
//
//   key     = spread "dynamodb/table/" name       Table, in the spread of "dynamodb"
//           | spread "dynamodb/left/" id           LeftBehind, there too
//           | spread "dynamodb/size/" id           TableSize, there too
//           | spread "dynamodb/stream/" name "/" label   a stream (stream_catalogue.h), there too
//           | spread "dynamodb/token/" token      the Receipt of a transaction, in the spread of
//                                                 the number of its bucket
//           | spread "d/" table kind …             in the spread of the partition's number:
//             … 'd'                                a copy of the Table
//             … 'm'                                the mark of a partition
//             … 'r' token                          Receipt
//             … 'i' place value [value]            an item: its partition key, its sort key
//             … 'x' index place value [value] value [value]   an entry: the index's key, the item's
//             … 'z' time …                         a shard of a stream (stream_shard.h)
//   table   = the first 8 octets of its id; index = 2 octets, big-endian
//   place   = 4 octets: the upper half of the hash of the first value
//   value   = a number's octets (decimal.h), or octets in which 0 is 0 255, and then 0 1
//
// Values sort as DynamoDB orders them. A table has a fixed number of partitions, each in a spread
// of its own, so that they are in different groups; an item is in the partition that its place
// falls into. A scan goes through the places in order.
//
// The marks of all partitions are written with the table's record, in one batch, whenever the table
// changes, and so have its version. A write of an item has the condition that the mark of its
// partition still has the version it was made for: a table that was deleted, recreated or given
// another index meanwhile is never written as it was before.
//
// A copy of the record is written with each mark, so that a table outlives the catalogue's group
// (table_repair.h). Earlier releases write none: a copy counts only if it has its mark's version.
#pragma once

#include <cstdint>
#include <string_view>

#include "core/dynamodb/store/table.h"
#include "core/kv/key_range.h"

namespace keelson::api::dynamodb {

inline constexpr std::uint32_t kPartitions = 8;   // A new table has these, or one.
inline constexpr std::size_t kTableIdOctets = 8;  // Keys have so much of a table's id.

// Returns a range that has the rows of all tables, streams, sizes and remains.
kv::KeyRange catalogue_keys();

Bytes table_record_key(std::string_view name);
kv::KeyRange table_records();
std::string name_of_table_record(BytesView key);

Bytes left_behind_key(BytesView id);
kv::KeyRange left_behind_keys();

Bytes size_key(const Table& table);

Bytes stream_key(std::string_view table, std::string_view label);
// Returns the catalogue rows of one table's streams, or of all streams if `table` is empty.
kv::KeyRange stream_keys(std::string_view table = {});
// Returns the beginning of all keys of a shard. REQUIRES: table.stream is set.
Bytes stream_prefix(const Table& table, std::uint32_t partition);

// Receipts of transactions, which may be about several tables.
inline constexpr std::uint32_t kTokenBuckets = 16;
Bytes transaction_receipt_key(BytesView token);
kv::KeyRange transaction_receipts(std::uint32_t bucket);

Bytes mark_key(const Table& table, std::uint32_t partition);
Bytes record_copy_key(const Table& table, std::uint32_t partition);
Bytes receipt_key(const Table& table, std::uint32_t partition, BytesView token);
kv::KeyRange receipts(const Table& table, std::uint32_t partition);
// Everything that the table has in a partition, except its streams, which outlive it.
kv::KeyRange partition_range(BytesView table_id, std::uint32_t partition, std::uint32_t partitions);

// The keys of one partition, found by their common beginning and without the table's record.
struct PartitionKeys {
  static constexpr std::string_view kService = "d/";
  static constexpr std::size_t kPrefixBytes = 4 + kTableIdOctets;

  Bytes prefix;

  static PartitionKeys of(const Table& table, std::uint32_t partition);
  Bytes mark() const;
  Bytes record_copy() const;
  kv::KeyRange entries() const;  // The entries of all indexes.
  kv::KeyRange streams() const;
  kv::KeyRange all_but_streams() const;
};

// Of the table itself, if `index` is null, or of an index of it.
struct RowSpace {
  const Table& table;
  const Index* index = nullptr;

  const KeySchema& key() const { return index == nullptr ? table.key : index->key; }

  // The place of all rows with this partition key, and the partition it is in.
  std::uint32_t place_of(const AttributeValue& partition_key) const;
  std::uint32_t partition_of(std::uint32_t place) const;

  // REQUIRES: `item` has all key attributes of the table and the index, of their types.
  Bytes row_key(const Item& item) const;
  // Returns the key attributes from which row_key() has made this key. Errors: corrupt.
  Result<Item> attributes_in(BytesView row) const;
  // All rows with this partition key; a sort key's encoded value may follow in a row's key.
  Bytes prefix_of(const AttributeValue& partition_key) const;
  // All rows of one partition, and those whose places are from `first` to `last`.
  kv::KeyRange rows(std::uint32_t partition) const;
  kv::KeyRange rows(std::uint32_t partition, std::uint32_t first, std::uint32_t last) const;

 private:
  Bytes prefix(std::uint32_t partition) const;
};

void append_key_value(Bytes& key, const AttributeValue& value);
// Takes such a value off the beginning. Errors: corrupt.
Result<AttributeValue> take_key_value(BytesView& key, AttributeType type);
// What the encoded values of all strings that begin with this one begin with.
void append_key_beginning(Bytes& key, BytesView octets);

// What any key of the store says of tables. Both parts are views of the key.
struct TableKey {
  BytesView table_id = {};  // The first 8 octets of it; empty if the key belongs to no table.
  BytesView item = {};      // The values of the item's key; empty if the key is not an item's.
};
TableKey parse_table_key(BytesView key);

}  // namespace keelson::api::dynamodb
