// Tested by tests/core/dynamodb/janitor_test.cc.
#include "core/dynamodb/store/left_behind.h"

#include "core/dynamodb/store/table_keys.h"

namespace keelson::api::dynamodb {

namespace {

// key = left_behind_key(table's id [index's id, 4 octets]), value = the number of partitions.
constexpr std::size_t kIdOctets = 16;

Bytes partitions_of(const Table& table) {
  Bytes value;
  append_u32(value, table.partitions);
  return value;
}

}  // namespace

kv::Mutation leave_table_behind(const Table& table) {
  return {left_behind_key(table.id), partitions_of(table)};
}

kv::Mutation leave_index_behind(const Table& table, const Index& index) {
  Bytes id = table.id;
  append_u32(id, index.id);
  return {left_behind_key(id), partitions_of(table)};
}

Result<std::vector<kv::KeyRange>> ranges_left_behind(BytesView key, BytesView value) {
  const BytesView id = key.substr(left_behind_key({}).size());
  const bool is_index = id.size() == kIdOctets + 4;
  if ((id.size() != kIdOctets && !is_index) || value.size() != 4) {
    return Error{ErrorCode::corrupt, "a record of what was left behind that cannot be read"};
  }
  Table table;
  table.id = Bytes(id.substr(0, kIdOctets));
  table.partitions = read_u32(value);
  Index index;
  if (is_index) index.id = read_u32(id.substr(kIdOctets));
  std::vector<kv::KeyRange> ranges;
  for (std::uint32_t partition = 0; partition < table.partitions; ++partition) {
    ranges.push_back(is_index ? RowSpace{table, &index}.rows(partition)
                              : partition_range(table.id, partition, table.partitions));
  }
  if (!is_index) ranges.push_back({size_key(table), size_key(table) + '\0'});
  return ranges;
}

Outcome<TableSize> read_size(const Context& context, const Table& table, Deadline deadline) {
  TRY(const auto found, context.store.get({size_key(table)}, deadline));
  if (!found[0] || found[0]->value.size() != 16) return TableSize();
  const BytesView value = found[0]->value;
  return TableSize{.items = read_u64(value), .bytes = read_u64(value.substr(8))};
}

kv::Mutation write_size(const Table& table, const TableSize& size) {
  Bytes value;
  append_u64(value, size.items);
  append_u64(value, size.bytes);
  return {size_key(table), std::move(value)};
}

}  // namespace keelson::api::dynamodb
