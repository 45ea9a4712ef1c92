// What requests say of tables. Tested by tests/core/dynamodb/tables_test.cc.
#include "core/dynamodb/store/table_definition.h"

#include <algorithm>
#include <optional>
#include <set>
#include <utility>

namespace keelson::api::dynamodb {

namespace {

constexpr std::size_t kLocalIndexesMax = 5;
constexpr std::size_t kIncludedMax = 100;  // Over all indexes of a table.

std::string list_of(const std::set<std::string>& names) {
  std::string text;
  for (const std::string& name : names) text += (text.empty() ? "" : ", ") + name;
  return "[" + text + "]";
}

std::set<std::string> defined_names(const Table& table) {
  std::set<std::string> names;
  for (const auto& [name, type] : table.attributes) names.insert(name);
  return names;
}

Outcome<KeySchema> parse_key_schema(const Members& owner) {
  TRY(const std::vector<Members> elements, owner.objects("KeySchema"));
  if (elements.empty() || elements.size() > 2) {
    return invalid_values(
        "KeySchema must have one HASH key, and may have one RANGE key; indexes "
        "with keys of several attributes are not supported");
  }
  KeySchema key;
  for (std::size_t i = 0; i < elements.size(); ++i) {
    TRY(std::string name, elements[i].required_text("AttributeName"));
    TRY(const std::string type, elements[i].choice("KeyType", {"HASH", "RANGE"}, ""));
    if (i == 0 && type != "HASH") {
      return validation("Invalid KeySchema: The first KeySchemaElement is not a HASH key type");
    }
    if (i == 1 && type != "RANGE") {
      return validation("Invalid KeySchema: The second KeySchemaElement is not a RANGE key type");
    }
    if (i == 1 && name == key.partition) {
      return invalid_values(
          "Both the Hash Key and the Range Key element in the KeySchema have the same name");
    }
    (i == 0 ? key.partition : key.sort) = std::move(name);
  }
  return key;
}

Outcome<void> parse_projection_of(const Members& owner, Index& index) {
  TRY(const std::optional<Members> projection, owner.object("Projection"));
  if (!projection) return invalid_values("Unknown ProjectionType: null");
  TRY(const std::string type,
      projection->choice("ProjectionType", {"ALL", "KEYS_ONLY", "INCLUDE"}, ""));
  if (type.empty()) return invalid_values("Unknown ProjectionType: null");
  TRY(index.included, projection->texts("NonKeyAttributes"));
  index.projection = type == "ALL"         ? Index::Projection::all
                     : type == "KEYS_ONLY" ? Index::Projection::keys_only
                                           : Index::Projection::include;
  const bool includes = index.projection == Index::Projection::include;
  if (includes != index.included.empty()) return {};
  return invalid_values("ProjectionType is " + type + ", but NonKeyAttributes is " +
                        (includes ? "not specified" : "specified"));
}

Outcome<void> parse_indexes(const Members& request, bool is_global, Table& table) {
  const std::string_view member = is_global ? "GlobalSecondaryIndexes" : "LocalSecondaryIndexes";
  TRY(const std::vector<Members> indexes, request.objects(member));
  if (indexes.empty() && request.has(member)) {
    return invalid_values("List of " + std::string(member) + " is empty");
  }
  if (is_global && indexes.size() > kGlobalIndexesMax) {
    return invalid_values("GlobalSecondaryIndex count exceeds the per-table limit of " +
                          std::to_string(kGlobalIndexesMax));
  }
  if (!is_global && indexes.size() > kLocalIndexesMax) {
    return invalid_values("Number of LocalSecondaryIndexes exceeds per-table limit of " +
                          std::to_string(kLocalIndexesMax));
  }
  for (const Members& members : indexes) {
    TRY(Index index, parse_index(members, is_global, table));
    index.id = table.next_index_id++;
    table.indexes.push_back(std::move(index));
  }
  return {};
}

}  // namespace

Outcome<std::map<std::string, AttributeType>> parse_attribute_definitions(const Members& request) {
  std::map<std::string, AttributeType> attributes;
  TRY(const std::vector<Members> definitions, request.objects("AttributeDefinitions"));
  for (const Members& definition : definitions) {
    TRY(const std::string name, definition.required_text("AttributeName"));
    TRY(const std::string type, definition.choice("AttributeType", {"S", "N", "B"}, ""));
    if (type.empty()) {
      return broken_constraint("null", "AttributeType", "Member must not be null");
    }
    const AttributeType parsed = type.front() == 'S'   ? AttributeType::string
                                 : type.front() == 'N' ? AttributeType::number
                                                       : AttributeType::binary;
    if (!attributes.emplace(name, parsed).second) {
      return validation("Attribute Name is duplicated: " + name);
    }
  }
  return attributes;
}

Outcome<Throughput> parse_throughput(const Members& owner, bool is_on_demand,
                                     std::string_view index) {
  TRY(const std::optional<Members> given, owner.object("ProvisionedThroughput"));
  if (is_on_demand && !given) return Throughput();
  if (is_on_demand) {
    return invalid_values(index.empty()
                              ? "Neither ReadCapacityUnits nor WriteCapacityUnits can be "
                                "specified when BillingMode is PAY_PER_REQUEST"
                              : "ProvisionedThroughput should not be specified for index: " +
                                    std::string(index) + " when BillingMode is PAY_PER_REQUEST");
  }
  if (!given) {
    return invalid_values(index.empty() ? "ReadCapacityUnits and WriteCapacityUnits must both be "
                                          "specified when BillingMode is PROVISIONED"
                                        : "ProvisionedThroughput is not specified for index: " +
                                              std::string(index));
  }
  Throughput throughput;
  for (const auto& [member, units] : {std::pair("ReadCapacityUnits", &throughput.read_units),
                                      std::pair("WriteCapacityUnits", &throughput.write_units)}) {
    TRY(const std::optional<std::int64_t> value, given->integer(member));
    if (!value) {
      return broken_constraint("null", "provisionedThroughput." + in_lower_camel_case(member),
                               "Member must not be null");
    }
    *units = *value;
  }
  return throughput;
}

Outcome<void> parse_capacity_settings(const Members& owner, CapacitySettings& settings) {
  struct Setting {
    std::string_view owner, member;
    std::optional<std::int64_t>& units;
  };
  const Setting kSettings[] = {
      {"OnDemandThroughput", "MaxReadRequestUnits", settings.on_demand.read},
      {"OnDemandThroughput", "MaxWriteRequestUnits", settings.on_demand.write},
      {"WarmThroughput", "ReadUnitsPerSecond", settings.warm.read},
      {"WarmThroughput", "WriteUnitsPerSecond", settings.warm.write},
  };
  for (const Setting& setting : kSettings) {
    TRY(const std::optional<Members> given, owner.object(setting.owner));
    if (!given) continue;
    TRY(const std::optional<std::int64_t> units, given->integer(setting.member));
    if (!units) continue;
    const bool is_taken_back = *units == -1 && setting.owner == "OnDemandThroughput";
    if (*units < 1 && !is_taken_back) {
      return invalid_values("Requested " + std::string(setting.member) + " for " +
                            std::string(setting.owner) + " is outside of valid range");
    }
    setting.units = is_taken_back ? std::nullopt : units;
  }
  return {};
}

Outcome<std::optional<Stream::View>> parse_stream_view(const Members& owner) {
  const std::vector<std::string_view> names(std::begin(kStreamViews), std::end(kStreamViews));
  TRY(const std::string name, owner.choice("StreamViewType", names, ""));
  if (name.empty()) return std::optional<Stream::View>();
  const auto found = std::find(names.begin(), names.end(), name);
  return std::optional(static_cast<Stream::View>(found - names.begin()));
}

Outcome<void> parse_encryption(const Members& request, Encryption& encryption) {
  TRY(const std::optional<Members> given, request.object("SSESpecification"));
  if (!given) return {};
  TRY(const bool is_enabled, given->flag("Enabled", given->has("SSEType")));
  TRY(std::string type, given->choice("SSEType", {"AES256", "KMS"}, "KMS"));
  TRY(std::optional<std::string> key, given->text("KMSMasterKeyId"));
  encryption = is_enabled ? Encryption{std::move(type), std::move(key).value_or("")} : Encryption();
  return {};
}

Outcome<Index> parse_index(const Members& index, bool is_global, const Table& table) {
  Index parsed{.name = {}, .is_global = is_global};
  TRY(parsed.name, index.required_text("IndexName"));
  if (table.find_index(parsed.name) != nullptr) {
    return invalid_values("Duplicate index name: " + parsed.name);
  }
  TRY(parsed.key, parse_key_schema(index));
  TRY(parse_projection_of(index, parsed));
  if (is_global) {
    TRY(parsed.throughput, parse_throughput(index, table.is_on_demand, parsed.name));
    TRY(parse_capacity_settings(index, parsed.capacity));
    return parsed;
  }
  if (table.key.sort.empty()) {
    return invalid_values(
        "Table KeySchema does not have a range key, which is required when "
        "specifying a LocalSecondaryIndex");
  }
  if (parsed.key.partition != table.key.partition) {
    return invalid_values(
        "Index KeySchema does not have the same leading hash key as table "
        "KeySchema for index: " +
        parsed.name);
  }
  if (parsed.key.sort.empty()) {
    return invalid_values("Index KeySchema does not have a range key for index: " + parsed.name);
  }
  return parsed;
}

Outcome<void> check_definitions(const Table& table) {
  std::set<std::string> used;
  std::size_t included = 0;
  const auto use = [&](const KeySchema& key) {
    for (const std::string& name : key.names()) used.insert(name);
  };
  use(table.key);
  for (const Index& index : table.indexes) {
    use(index.key);
    included += index.included.size();
  }
  const std::set<std::string> defined = defined_names(table);
  if (included > kIncludedMax) {
    return invalid_values(
        "Number of projected attributes across all indexes exceeds the limit of " +
        std::to_string(kIncludedMax));
  }
  if (!std::includes(defined.begin(), defined.end(), used.begin(), used.end())) {
    return invalid_values(
        "Some index key attributes are not defined in AttributeDefinitions. "
        "Keys: " +
        list_of(used) + ", AttributeDefinitions: " + list_of(defined));
  }
  if (defined != used) {
    return invalid_values("Some AttributeDefinitions are not used. AttributeDefinitions: " +
                          list_of(defined) + ", keys used: " + list_of(used));
  }
  return {};
}

Outcome<Table> parse_table(const Members& request) {
  Table table;
  TRY(const std::string name, request.required_text("TableName"));
  TRY(table.name, parse_table_name(name));
  TRY(table.attributes, parse_attribute_definitions(request));
  TRY(const std::string billing,
      request.choice("BillingMode", {"PROVISIONED", "PAY_PER_REQUEST"}, "PROVISIONED"));
  table.is_on_demand = billing == "PAY_PER_REQUEST";
  TRY(table.throughput, parse_throughput(request, table.is_on_demand));
  TRY(parse_capacity_settings(request, table.capacity));
  TRY(parse_encryption(request, table.encryption));
  TRY(table.key, parse_key_schema(request));
  TRY(parse_indexes(request, false, table));
  TRY(parse_indexes(request, true, table));
  TRY(check_definitions(table));
  TRY(table.is_protected, request.flag("DeletionProtectionEnabled"));
  TRY(table.table_class,
      request.choice("TableClass", {"STANDARD", "STANDARD_INFREQUENT_ACCESS"}, ""));
  return table;
}

}  // namespace keelson::api::dynamodb
