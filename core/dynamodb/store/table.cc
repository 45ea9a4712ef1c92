// Tested by tests/core/dynamodb/tables_test.cc.
#include "core/dynamodb/store/table.h"

#include <algorithm>
#include <boost/json.hpp>

#include "core/aws/characters.h"
#include "core/digest/checksums.h"
#include "core/dynamodb/store/table_definition.h"
#include "core/http/json.h"

namespace keelson::api::dynamodb {

namespace {

constexpr std::size_t kPartitionKeyBytesMax = 2048;
constexpr std::size_t kSortKeyBytesMax = 1024;
constexpr std::size_t kTableNameMin = 3;
constexpr std::size_t kTableNameMax = 255;

Refusal wrong_key_type(const Table& table, std::string_view attribute, const AttributeValue& value,
                       std::string_view index) {
  const std::string_view expected = name_of(table.attributes.find(std::string(attribute))->second);
  return invalid_values("Type mismatch for " + std::string(index.empty() ? "key " : "Index Key ") +
                        std::string(attribute) + " Expected: " + std::string(expected) +
                        " Actual: " + std::string(name_of(value.type)) +
                        (index.empty() ? "" : " IndexName: " + std::string(index)));
}

namespace json = boost::json;

constexpr std::int64_t kTableRecordVersion = 1;
// A table has this version while its stream is enabled. A node of an earlier release then refuses
// the table, and cannot write items without their records.
constexpr std::int64_t kStreamedRecordVersion = 2;

json::value units_of(const Throughput& throughput) {
  return {{"ReadCapacityUnits", throughput.read_units},
          {"WriteCapacityUnits", throughput.write_units}};
}

json::value index_to_record(const Table& table, const Index& index) {
  json::object record{{"IndexName", index.name},
                      {"Id", index.id},
                      {"KeySchema", to_json(index.key)},
                      {"Projection", projection_to_json(index)},
                      {"Backfilling", index.is_backfilling}};
  if (index.is_global && !table.is_on_demand) {
    record["ProvisionedThroughput"] = units_of(index.throughput);
  }
  add_capacity_settings(index.capacity, record);
  return record;
}

// What requests do not say of a table and its indexes, as they go through the same parser.
Outcome<void> read_rest(const Members& record, Table& table) {
  TRY(const std::string id, record.required_text("TableId"));
  table.id = base64_decode(id).value_or("");
  TRY(const auto created, record.integer("Created"));
  table.created_ms = created.value_or(0);
  TRY(const auto partitions, record.integer("Partitions"));
  table.partitions = static_cast<std::uint32_t>(partitions.value_or(0));
  TRY(const auto next_index, record.integer("NextIndexId"));
  table.next_index_id = static_cast<std::uint32_t>(next_index.value_or(0));
  TRY(const auto ttl, record.text("TimeToLive"));
  table.ttl_attribute = ttl.value_or("");
  TRY(const auto encryption, record.object("Encryption"));
  if (encryption) {
    TRY(table.encryption.type, encryption->required_text("Type"));
    TRY(table.encryption.key, encryption->required_text("Key"));
  }
  TRY(const auto tags, record.object("Tags"));
  if (tags) {
    for (const auto& [key, value] : tags->json()) {
      table.tags.emplace(std::string(key),
                         value.is_string() ? std::string(value.get_string()) : "");
    }
  }
  std::size_t next = 0;
  for (const std::string_view member : {"LocalSecondaryIndexes", "GlobalSecondaryIndexes"}) {
    TRY(const auto indexes, record.objects(member));
    for (const Members& index : indexes) {
      TRY(const auto index_id, index.integer("Id"));
      TRY(const bool is_backfilling, index.flag("Backfilling"));
      table.indexes[next].id = static_cast<std::uint32_t>(index_id.value_or(0));
      table.indexes[next++].is_backfilling = is_backfilling;
    }
  }
  if (table.id.size() == 16 && table.partitions > 0) return {};
  return internal_error("a table without an id or partitions");
}

Outcome<void> read_latest_stream(const Members& record, Table& table) {
  TRY(const auto stream, record.object("Stream"));
  if (!stream) return {};
  TRY(const auto view, parse_stream_view(*stream));
  TRY(const auto created, stream->integer("Created"));
  TRY(const auto begin, stream->integer("Begin"));
  TRY(const bool is_enabled, stream->flag("Enabled"));
  if (!view || !created || !begin) return internal_error("a stream without a view type or a time");
  table.stream = {*view, *created, static_cast<std::uint64_t>(*begin), is_enabled};
  return {};
}

Outcome<Table> read_table(const json::value& record) {
  TRY(const Members members, Members::of(record, "record"));
  TRY(const auto version, members.integer("RecordVersion"));
  if (version != kTableRecordVersion && version != kStreamedRecordVersion) {
    return internal_error("a table's record of another version");
  }
  TRY(Table table, parse_table(members));
  TRY(read_rest(members, table));
  TRY(read_latest_stream(members, table));
  return table;
}

}  // namespace

std::vector<std::string> KeySchema::names() const {
  std::vector<std::string> all{partition};
  if (!sort.empty()) all.push_back(sort);
  return all;
}

const Index* Table::find_index(std::string_view index_name) const {
  const auto found = std::find_if(indexes.begin(), indexes.end(),
                                  [&](const Index& index) { return index.name == index_name; });
  return found == indexes.end() ? nullptr : &*found;
}

bool Table::is_backfilling() const {
  return std::any_of(indexes.begin(), indexes.end(),
                     [](const Index& index) { return index.is_backfilling; });
}

Outcome<std::string> parse_table_name(std::string_view text) {
  std::string_view name = text;
  if (name.starts_with("arn:")) {
    const std::size_t slash = name.find(":table/");
    name = slash == std::string_view::npos ? std::string_view() : name.substr(slash + 7);
  }
  if (!has_only_letters_digits_and("_-.", name)) {
    return validation("1 validation error detected: Value '" + std::string(text) +
                      "' at 'tableName' failed to satisfy constraint: Member must satisfy regular "
                      "expression pattern: [a-zA-Z0-9_.-]+");
  }
  if (name.size() < kTableNameMin || name.size() > kTableNameMax) {
    return validation(
        "TableName must be at least 3 characters long and at most 255 characters long");
  }
  return std::string(name);
}

Outcome<void> check_key_value(const Table& table, std::string_view attribute,
                              const AttributeValue& value, std::string_view index) {
  if (value.type != table.attributes.find(std::string(attribute))->second) {
    return wrong_key_type(table, attribute, value, index);
  }
  if (!value.is_octets()) return {};
  const Index* const of_index = index.empty() ? nullptr : table.find_index(index);
  const KeySchema& key = of_index ? of_index->key : table.key;
  if (value.octets().empty()) {
    const std::string_view kind = value.type == AttributeType::string ? "string" : "binary";
    if (index.empty()) {
      return invalid_values("The AttributeValue for a key attribute cannot contain an empty " +
                            std::string(kind) + " value. Key: " + std::string(attribute));
    }
    return invalid_values(
        "A value specified for a secondary index key is not supported. The "
        "AttributeValue for a key attribute cannot contain an empty " +
        std::string(kind) + " value. IndexName: " + std::string(index) +
        ", IndexKey: " + std::string(attribute));
  }
  const bool is_sort = attribute == key.sort;
  const std::size_t limit = is_sort ? kSortKeyBytesMax : kPartitionKeyBytesMax;
  if (value.octets().size() <= limit) return {};
  return invalid_values((is_sort ? "Aggregated size of all range keys has exceeded the size limit "
                                   "of 1024 bytes"
                                 : "Size of hashkey has exceeded the maximum size limit of 2048 "
                                   "bytes"));
}

Outcome<Item> key_of_item(const Table& table, const Item& item) {
  Item key;
  for (const std::string& name : table.key.names()) {
    const AttributeValue* const value = find(item, name);
    if (value == nullptr) return invalid_values("Missing the key " + name + " in the item");
    TRY(check_key_value(table, name, *value));
    key.emplace(name, *value);
  }
  return key;
}

Outcome<void> check_key(const Table& table, const Item& key) {
  const std::vector<std::string> names = table.key.names();
  const bool has_all = std::all_of(names.begin(), names.end(),
                                   [&](const std::string& name) { return key.contains(name); });
  if (!has_all || key.size() != names.size()) {
    return validation("The provided key element does not match the schema");
  }
  for (const auto& [name, value] : key) {
    if (value.type != table.attributes.find(name)->second) {
      return validation("The provided key element does not match the schema");
    }
    TRY(check_key_value(table, name, value));
  }
  return {};
}

// Table's record in the store.

Bytes Table::encode() const {
  json::object record{{"RecordVersion", kTableRecordVersion},
                      {"TableName", name},
                      {"TableId", base64_encode(id)},
                      {"Created", created_ms},
                      {"Partitions", partitions},
                      {"NextIndexId", next_index_id},
                      {"AttributeDefinitions", attributes_to_json(*this)},
                      {"KeySchema", to_json(key)},
                      {"BillingMode", is_on_demand ? "PAY_PER_REQUEST" : "PROVISIONED"},
                      {"DeletionProtectionEnabled", is_protected}};
  if (!is_on_demand) record["ProvisionedThroughput"] = units_of(throughput);
  add_capacity_settings(capacity, record);
  // Not as SSESpecification: a node of the previous release refuses the record of a table that has
  // one.
  if (!encryption.type.empty()) {
    record["Encryption"] = {{"Type", encryption.type}, {"Key", encryption.key}};
  }
  if (!table_class.empty()) record["TableClass"] = table_class;
  if (!ttl_attribute.empty()) record["TimeToLive"] = ttl_attribute;
  if (has_stream()) record["RecordVersion"] = kStreamedRecordVersion;
  if (stream) {
    record["Stream"] = {{"StreamViewType", name_of(stream->view)},
                        {"Created", stream->created_ms},
                        {"Begin", stream->begin},
                        {"Enabled", stream->is_enabled}};
  }
  json::object named_tags;
  for (const auto& [tag, value] : tags) named_tags.emplace(tag, value);
  if (!named_tags.empty()) record["Tags"] = std::move(named_tags);
  json::array local, global;
  for (const Index& index : indexes) {
    (index.is_global ? global : local).push_back(index_to_record(*this, index));
  }
  if (!local.empty()) record["LocalSecondaryIndexes"] = std::move(local);
  if (!global.empty()) record["GlobalSecondaryIndexes"] = std::move(global);
  return json::serialize(record);
}

Result<Table> Table::decode(BytesView record, std::uint64_t version) {
  TRY(const json::value parsed, parse_json(record));
  auto table = read_table(parsed);
  if (!table) return Error{ErrorCode::corrupt, "a table's record: " + table.error().message};
  table->version = version;
  return *std::move(table);
}

}  // namespace keelson::api::dynamodb
