// Tested by tests/core/dynamodb/table_keys_test.cc.
#include "core/dynamodb/store/table_keys.h"

#include "core/aws/keys.h"
#include "core/base/check.h"
#include "core/kv/spread.h"

namespace keelson::api::dynamodb {

namespace {

constexpr std::string_view kOfTable = PartitionKeys::kService;
constexpr std::size_t kPlaceOctets = 4;
constexpr char kRecordCopy = 'd';
constexpr char kMark = 'm';
constexpr char kReceipt = 'r';
constexpr char kItem = 'i';
constexpr char kEntry = 'x';
constexpr char kStreams = 'z';  // Sorts after all other kinds: see partition_range().

Bytes of_catalogue(std::string_view rest) {
  return kv::spread("dynamodb") + "dynamodb/" + Bytes(rest);
}

Bytes partition_prefix(BytesView table_id, std::uint32_t partition, std::uint32_t partitions) {
  CHECK(partition < partitions && table_id.size() >= kTableIdOctets);
  const std::uint64_t first = hash64(table_id) % kv::kSpreads;
  const std::uint64_t number = (first + partition * (kv::kSpreads / partitions)) % kv::kSpreads;
  return kv::nth_spread(number) + Bytes(kOfTable) + Bytes(table_id.substr(0, kTableIdOctets));
}

Bytes token_prefix(std::uint32_t bucket) {
  return kv::spread("dynamodb/token/" + std::to_string(bucket)) + "dynamodb/token/";
}

}  // namespace

kv::KeyRange catalogue_keys() {
  return beginning_with(of_catalogue(""));
}

Bytes table_record_key(std::string_view name) {
  return of_catalogue("table/") + Bytes(name);
}
kv::KeyRange table_records() {
  return beginning_with(of_catalogue("table/"));
}
std::string name_of_table_record(BytesView key) {
  return std::string(key.substr(of_catalogue("table/").size()));
}

Bytes left_behind_key(BytesView id) {
  return of_catalogue("left/") + Bytes(id);
}
kv::KeyRange left_behind_keys() {
  return beginning_with(of_catalogue("left/"));
}

Bytes size_key(const Table& table) {
  return of_catalogue("size/") + table.id;
}

Bytes stream_key(std::string_view table, std::string_view label) {
  return of_catalogue("stream/") + Bytes(table) + '/' + Bytes(label);
}
kv::KeyRange stream_keys(std::string_view table) {
  return beginning_with(table.empty() ? of_catalogue("stream/") : stream_key(table, {}));
}
Bytes stream_prefix(const Table& table, std::uint32_t partition) {
  CHECK(table.stream.has_value());
  Bytes prefix = partition_prefix(table.id, partition, table.partitions) + kStreams;
  append_number(prefix, static_cast<std::uint64_t>(table.stream->created_ms));
  return prefix;
}

Bytes transaction_receipt_key(BytesView token) {
  return token_prefix(static_cast<std::uint32_t>(hash64(token) % kTokenBuckets)) + Bytes(token);
}
kv::KeyRange transaction_receipts(std::uint32_t bucket) {
  return beginning_with(token_prefix(bucket));
}

Bytes mark_key(const Table& table, std::uint32_t partition) {
  return partition_prefix(table.id, partition, table.partitions) + kMark;
}

Bytes record_copy_key(const Table& table, std::uint32_t partition) {
  return PartitionKeys::of(table, partition).record_copy();
}

Bytes receipt_key(const Table& table, std::uint32_t partition, BytesView token) {
  return partition_prefix(table.id, partition, table.partitions) + kReceipt + Bytes(token);
}

kv::KeyRange receipts(const Table& table, std::uint32_t partition) {
  return beginning_with(receipt_key(table, partition, {}));
}

kv::KeyRange partition_range(BytesView table_id, std::uint32_t partition,
                             std::uint32_t partitions) {
  return PartitionKeys{partition_prefix(table_id, partition, partitions)}.all_but_streams();
}

PartitionKeys PartitionKeys::of(const Table& table, std::uint32_t partition) {
  return {partition_prefix(table.id, partition, table.partitions)};
}
Bytes PartitionKeys::mark() const {
  return prefix + kMark;
}
Bytes PartitionKeys::record_copy() const {
  return prefix + kRecordCopy;
}
kv::KeyRange PartitionKeys::entries() const {
  return beginning_with(prefix + kEntry);
}
kv::KeyRange PartitionKeys::streams() const {
  return beginning_with(prefix + kStreams);
}
kv::KeyRange PartitionKeys::all_but_streams() const {
  return {prefix, prefix + kStreams};
}

void append_key_beginning(Bytes& key, BytesView octets) {
  for (const char octet : octets) {
    key += octet;
    if (octet == '\0') key += '\xff';
  }
}

void append_key_value(Bytes& key, const AttributeValue& value) {
  CHECK(value.is_scalar());
  if (value.type == AttributeType::number) return value.number().append_to(key);
  append_key_beginning(key, value.octets());
  key += '\0';
  key += '\1';
}

Result<AttributeValue> take_key_value(BytesView& key, AttributeType type) {
  if (type == AttributeType::number) {
    TRY(Decimal number, Decimal::take_from(key));
    return AttributeValue{type, std::move(number)};
  }
  Bytes octets;
  while (true) {
    const std::size_t zero = key.find('\0');
    const char after = zero < key.size() - 1 ? key[zero + 1] : '\0';
    const bool is_end = after == '\1';
    if (!is_end && after != '\xff') return Error{ErrorCode::corrupt, "a value in a key has no end"};
    octets += key.substr(0, is_end ? zero : zero + 1);
    key.remove_prefix(zero + 2);
    if (is_end) return AttributeValue{type, std::move(octets)};
  }
}

TableKey parse_table_key(BytesView key) {
  BytesView rest = behind_spread(key);
  if (!rest.starts_with(kOfTable)) return {};
  rest.remove_prefix(kOfTable.size());
  TableKey parsed{.table_id = rest.substr(0, kTableIdOctets)};
  rest.remove_prefix(parsed.table_id.size());
  const bool is_item = rest.size() > 1 + kPlaceOctets && rest.front() == kItem;
  if (is_item) parsed.item = rest.substr(1 + kPlaceOctets);
  return parsed;
}

std::uint32_t RowSpace::place_of(const AttributeValue& partition_key) const {
  Bytes value;
  append_key_value(value, partition_key);
  return static_cast<std::uint32_t>(hash64(value) >> 32);
}

std::uint32_t RowSpace::partition_of(std::uint32_t place) const {
  return static_cast<std::uint32_t>((std::uint64_t{place} * table.partitions) >> 32);
}

Bytes RowSpace::prefix(std::uint32_t partition) const {
  Bytes key = partition_prefix(table.id, partition, table.partitions);
  if (index == nullptr) return key + kItem;
  key += kEntry;
  append_number(key, static_cast<std::uint16_t>(index->id));
  return key;
}

Bytes RowSpace::prefix_of(const AttributeValue& partition_key) const {
  const std::uint32_t place = place_of(partition_key);
  Bytes key_prefix = prefix(partition_of(place));
  append_number(key_prefix, place);
  append_key_value(key_prefix, partition_key);
  return key_prefix;
}

Bytes RowSpace::row_key(const Item& item) const {
  const auto value_of_key = [&](const std::string& name) -> const AttributeValue& {
    const AttributeValue* const value = find(item, name);
    CHECK(value != nullptr);
    return *value;
  };
  Bytes row = prefix_of(value_of_key(key().partition));
  if (!key().sort.empty()) append_key_value(row, value_of_key(key().sort));
  if (index == nullptr) return row;
  for (const std::string& name : table.key.names()) append_key_value(row, value_of_key(name));
  return row;
}

Result<Item> RowSpace::attributes_in(BytesView row) const {
  row.remove_prefix(std::min(row.size(), prefix(0).size() + kPlaceOctets));
  std::vector<std::string> names = index == nullptr ? std::vector<std::string>() : key().names();
  for (const std::string& name : table.key.names()) names.push_back(name);
  Item attributes;
  for (const std::string& name : names) {
    TRY(AttributeValue value, take_key_value(row, table.attributes.find(name)->second));
    attributes.emplace(name, std::move(value));
  }
  return attributes;
}

kv::KeyRange RowSpace::rows(std::uint32_t partition) const {
  return beginning_with(prefix(partition));
}

kv::KeyRange RowSpace::rows(std::uint32_t partition, std::uint32_t first,
                            std::uint32_t last) const {
  kv::KeyRange range = rows(partition);
  if (partition_of(first) == partition) append_number(range.from, first);
  if (partition_of(last) == partition) {
    Bytes last_place = prefix(partition);
    append_number(last_place, last);
    range.to = kv::end_of(last_place);
  }
  return range;
}

}  // namespace keelson::api::dynamodb
