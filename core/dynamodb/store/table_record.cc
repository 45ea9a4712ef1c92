// Table's record in the store. Tested by tests/core/dynamodb/tables_test.cc.
#include <boost/json.hpp>

#include "core/digest/checksums.h"
#include "core/dynamodb/store/table_definition.h"
#include "core/http/json.h"

namespace keelson::api::dynamodb {

namespace {

namespace json = boost::json;

constexpr std::int64_t kTableRecordVersion = 1;
// A table has this version while its stream is enabled. A node of an earlier release then refuses
// the table, and cannot write items without their records.
constexpr std::int64_t kStreamedRecordVersion = 2;

json::string text_of(std::string_view text) {
  return json::string(text.data(), text.size());
}

json::value units_of(const Throughput& throughput) {
  return {{"ReadCapacityUnits", throughput.read_units},
          {"WriteCapacityUnits", throughput.write_units}};
}

json::value index_to_record(const Table& table, const Index& index) {
  json::object record{{"IndexName", text_of(index.name)},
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

Bytes Table::encode() const {
  json::object record{{"RecordVersion", kTableRecordVersion},
                      {"TableName", text_of(name)},
                      {"TableId", text_of(base64_encode(id))},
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
    record["Encryption"] = {{"Type", text_of(encryption.type)}, {"Key", text_of(encryption.key)}};
  }
  if (!table_class.empty()) record["TableClass"] = text_of(table_class);
  if (!ttl_attribute.empty()) record["TimeToLive"] = text_of(ttl_attribute);
  if (has_stream()) record["RecordVersion"] = kStreamedRecordVersion;
  if (stream) {
    record["Stream"] = {{"StreamViewType", text_of(name_of(stream->view))},
                        {"Created", stream->created_ms},
                        {"Begin", stream->begin},
                        {"Enabled", stream->is_enabled}};
  }
  json::object named_tags;
  for (const auto& [tag, value] : tags) named_tags.emplace(tag, text_of(value));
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
