// How answers describe tables (table_definition.h). Tested by tests/core/dynamodb/tables_test.cc.
#include <boost/json.hpp>

#include "core/dynamodb/store/stream_catalogue.h"
#include "core/dynamodb/store/table_definition.h"

namespace keelson::api::dynamodb {

namespace {

namespace json = boost::json;

// What AWS says of tables that were never prepared for more.
constexpr std::int64_t kWarmReadUnits = 12'000;
constexpr std::int64_t kWarmWriteUnits = 4'000;

json::string to_json_text(std::string_view text) {
  return json::string(text.data(), text.size());
}

json::object throughput_to_json(const Throughput& throughput) {
  return {{"NumberOfDecreasesToday", 0},
          {"ReadCapacityUnits", throughput.read_units},
          {"WriteCapacityUnits", throughput.write_units}};
}

// `warm` is what was asked for.
json::object warm_throughput(const NamedUnits& warm, const Throughput& throughput,
                             bool is_on_demand, std::string_view status) {
  const std::int64_t read = is_on_demand ? kWarmReadUnits : throughput.read_units;
  const std::int64_t write = is_on_demand ? kWarmWriteUnits : throughput.write_units;
  return {{"ReadUnitsPerSecond", warm.read.value_or(read)},
          {"WriteUnitsPerSecond", warm.write.value_or(write)},
          {"Status", to_json_text(status)}};
}

json::object units_to_json(const NamedUnits& units, std::string_view read, std::string_view write) {
  json::object object;
  if (units.read) object.emplace(to_json_text(read), *units.read);
  if (units.write) object.emplace(to_json_text(write), *units.write);
  return object;
}

json::object describe_index(const Table& table, const Index& index, const std::string& table_arn) {
  json::object description{{"IndexName", to_json_text(index.name)},
                           {"KeySchema", to_json(index.key)},
                           {"Projection", projection_to_json(index)},
                           {"IndexSizeBytes", 0},
                           {"ItemCount", 0},
                           {"IndexArn", to_json_text(table_arn + "/index/" + index.name)}};
  if (!index.is_global) return description;
  const std::string_view status = index.is_backfilling ? "CREATING" : "ACTIVE";
  description["IndexStatus"] = to_json_text(status);
  if (index.is_backfilling) description["Backfilling"] = true;
  description["ProvisionedThroughput"] = throughput_to_json(index.throughput);
  add_capacity_settings(index.capacity, description);
  description["WarmThroughput"] =
      warm_throughput(index.capacity.warm, index.throughput, table.is_on_demand, status);
  return description;
}

void add_stream(const Table& table, std::string_view region, json::object& description) {
  if (!table.stream) return;
  const StreamName name = stream_name_of(table);
  description["LatestStreamArn"] = arn_of(name, region);
  description["LatestStreamLabel"] = name.label;
  if (!table.has_stream()) return;
  description["StreamSpecification"] = {
      {"StreamEnabled", true}, {"StreamViewType", to_json_text(name_of(table.stream->view))}};
}

}  // namespace

json::value to_json(const KeySchema& key) {
  json::array elements{{{"AttributeName", to_json_text(key.partition)}, {"KeyType", "HASH"}}};
  if (!key.sort.empty()) {
    elements.push_back({{"AttributeName", to_json_text(key.sort)}, {"KeyType", "RANGE"}});
  }
  return elements;
}

json::value projection_to_json(const Index& index) {
  switch (index.projection) {
    case Index::Projection::all:
      return {{"ProjectionType", "ALL"}};
    case Index::Projection::keys_only:
      return {{"ProjectionType", "KEYS_ONLY"}};
    case Index::Projection::include:
      break;
  }
  json::array names;
  for (const std::string& name : index.included) names.push_back(to_json_text(name));
  return {{"ProjectionType", "INCLUDE"}, {"NonKeyAttributes", std::move(names)}};
}

json::value attributes_to_json(const Table& table) {
  json::array definitions;
  for (const auto& [name, type] : table.attributes) {
    definitions.push_back(
        {{"AttributeName", to_json_text(name)}, {"AttributeType", to_json_text(name_of(type))}});
  }
  return definitions;
}

void add_capacity_settings(const CapacitySettings& settings, json::object& owner) {
  json::object on_demand =
      units_to_json(settings.on_demand, "MaxReadRequestUnits", "MaxWriteRequestUnits");
  if (!on_demand.empty()) owner["OnDemandThroughput"] = std::move(on_demand);
  json::object warm = units_to_json(settings.warm, "ReadUnitsPerSecond", "WriteUnitsPerSecond");
  if (!warm.empty()) owner["WarmThroughput"] = std::move(warm);
}

std::string uuid_of(BytesView id) {
  const std::string hex = to_hex(id);
  std::string text;
  for (std::size_t i = 0; i < hex.size(); ++i) {
    if (i == 8 || i == 12 || i == 16 || i == 20) text += '-';
    text += hex[i];
  }
  return text;
}

std::string table_arn(std::string_view name, std::string_view region) {
  return "arn:aws:dynamodb:" + std::string(region) + ":000000000000:table/" + std::string(name);
}

std::string arn_of(const Table& table, std::string_view region) {
  return table_arn(table.name, region);
}

json::value describe_table(const Table& table, std::string_view region, std::string_view status,
                           const TableSize& size) {
  const std::string arn = arn_of(table, region);
  json::object description{{"AttributeDefinitions", attributes_to_json(table)},
                           {"TableName", to_json_text(table.name)},
                           {"KeySchema", to_json(table.key)},
                           {"TableStatus", to_json_text(status)},
                           {"CreationDateTime", table.created_ms / 1000},
                           {"ProvisionedThroughput", throughput_to_json(table.throughput)},
                           {"TableSizeBytes", size.bytes},
                           {"ItemCount", size.items},
                           {"TableArn", to_json_text(arn)},
                           {"TableId", to_json_text(uuid_of(table.id))},
                           {"DeletionProtectionEnabled", table.is_protected}};
  add_capacity_settings(table.capacity, description);
  description["WarmThroughput"] =
      warm_throughput(table.capacity.warm, table.throughput, table.is_on_demand, status);
  if (!table.encryption.type.empty()) {
    json::object encryption{{"Status", "ENABLED"},
                            {"SSEType", to_json_text(table.encryption.type)}};
    if (!table.encryption.key.empty()) {
      encryption["KMSMasterKeyArn"] = to_json_text(table.encryption.key);
    }
    description["SSEDescription"] = std::move(encryption);
  }
  if (table.is_on_demand) {
    description["BillingModeSummary"] = {
        {"BillingMode", "PAY_PER_REQUEST"},
        {"LastUpdateToPayPerRequestDateTime", table.created_ms / 1000}};
  }
  if (!table.table_class.empty()) {
    description["TableClassSummary"] = {{"TableClass", to_json_text(table.table_class)}};
  }
  add_stream(table, region, description);
  json::array local, global;
  for (const Index& index : table.indexes) {
    (index.is_global ? global : local).push_back(describe_index(table, index, arn));
  }
  if (!local.empty()) description["LocalSecondaryIndexes"] = std::move(local);
  if (!global.empty()) description["GlobalSecondaryIndexes"] = std::move(global);
  return description;
}

}  // namespace keelson::api::dynamodb
