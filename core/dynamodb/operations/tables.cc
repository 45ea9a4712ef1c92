// Tested by tests/core/dynamodb/tables_test.cc.
#include "core/dynamodb/operations/tables.h"

#include <algorithm>
#include <boost/json.hpp>
#include <set>
#include <utility>

#include "core/aws/characters.h"
#include "core/aws/encryption.h"
#include "core/date/dates.h"
#include "core/dynamodb/store/left_behind.h"
#include "core/dynamodb/store/stream_catalogue.h"
#include "core/dynamodb/store/table_definition.h"
#include "core/dynamodb/store/table_keys.h"

namespace keelson::api::dynamodb {

namespace {

namespace json = boost::json;

constexpr std::int64_t kTablesListedMax = 100;

Refusal in_use(std::string message) {
  return {ErrorType::resource_in_use, std::move(message)};
}

Refusal being_changed(const Table& table) {
  return in_use("Attempt to change a resource which is still in use: Table is being updated: " +
                table.name);
}

// The key that AWS manages may be named too, also by its ARN.
bool has_own_key(const Encryption& encryption) {
  const std::string& key = encryption.key;
  return !key.empty() && key.substr(key.rfind(':') + 1) != "alias/aws/dynamodb";
}

Outcome<void> check_table_encryption(const Context& context, const Encryption& asked) {
  const bool is_own_key = has_own_key(asked);
  if (asked.type.empty() || confirms_encryption(context.options.encryption, is_own_key)) return {};
  if (is_own_key) return not_offered("SSESpecification.KMSMasterKeyId");
  return validation("SSESpecification is not supported here. " +
                    std::string(kEncryptionNeedsDisks));
}

std::string table_json(const Context& context, const Table& table, const TableSize& size,
                       std::string_view status, std::string_view member) {
  json::object answer;
  answer.emplace(member, describe_table(table, context.options, status, size));
  return json::serialize(answer);
}

// Takes the types of the new index's keys from the request. Definitions of other attributes are
// ignored, as DynamoDB does: clients send those of all keys again, and may be wrong about them.
Outcome<void> define_keys(const Members& request, const Index& index, Table& table) {
  TRY(const auto defined, parse_attribute_definitions(request));
  for (const std::string& name : index.key.names()) {
    const auto definition = defined.find(name);
    if (definition == defined.end()) continue;
    const auto [known, is_new] = table.attributes.insert(*definition);
    if (is_new || known->second == definition->second) continue;
    return invalid_values(
        "Attributes cannot be redefined. Please check that your attribute has the same type as "
        "previously defined. Attribute: " +
        name);
  }
  return {};
}

Outcome<void> add_index(const Members& request, const Members& action, Table& table) {
  TRY(const std::string name, action.required_text("IndexName"));
  if (table.find_index(name) != nullptr) {
    return validation("Attempting to create an index which already exists: " + name);
  }
  const auto count = std::count_if(table.indexes.begin(), table.indexes.end(),
                                   [](const Index& index) { return index.is_global; });
  if (static_cast<std::size_t>(count) >= kGlobalIndexesMax) {
    return Refusal{ErrorType::limit_exceeded,
                   "Subscriber limit exceeded: GlobalSecondaryIndex count exceeds the per-table "
                   "limit of " +
                       std::to_string(kGlobalIndexesMax)};
  }
  TRY(Index index, parse_index(action, true, table));
  TRY(define_keys(request, index, table));
  index.id = table.next_index_id++;
  index.is_backfilling = true;
  table.indexes.push_back(std::move(index));
  return check_definitions(table);
}

// What is defined only for keys of indexes that are gone is defined no more.
void drop_unused_definitions(Table& table) {
  std::erase_if(table.attributes, [&](const auto& attribute) {
    const std::string& name = attribute.first;
    return !table.key.has(name) &&
           std::none_of(table.indexes.begin(), table.indexes.end(),
                        [&](const Index& index) { return index.key.has(name); });
  });
}

Outcome<Index*> global_index_of(const Members& action, Table& table) {
  TRY(const std::string name, action.required_text("IndexName"));
  const auto found =
      std::find_if(table.indexes.begin(), table.indexes.end(),
                   [&](const Index& index) { return index.is_global && index.name == name; });
  if (found != table.indexes.end()) return &*found;
  return Refusal{ErrorType::resource_not_found,
                 "Requested resource not found: Index " + name + " for table " + table.name};
}

Outcome<void> update_index(const Members& update, Table& table) {
  TRY(Index* const index, global_index_of(update, table));
  TRY(parse_capacity_settings(update, index->capacity));
  const bool has_others = update.has("OnDemandThroughput") || update.has("WarmThroughput");
  if (has_others && !update.has("ProvisionedThroughput")) return {};
  TRY(index->throughput, parse_throughput(update, table.is_on_demand, index->name));
  return {};
}

// One element of GlobalSecondaryIndexUpdates.
Outcome<void> change_index(const Members& request, const Members& element, Table& table,
                           std::vector<kv::Mutation>& more) {
  TRY(const auto creation, element.object("Create"));
  TRY(const auto deletion, element.object("Delete"));
  TRY(const auto update, element.object("Update"));
  const int actions = creation.has_value() + deletion.has_value() + update.has_value();
  if (actions != 1) {
    return invalid_values(
        actions == 0
            ? "One of GlobalSecondaryIndexUpdate.Update, GlobalSecondaryIndexUpdate.Create, "
              "GlobalSecondaryIndexUpdate.Delete must not be null"
            : "Only one global secondary index action is allowed per "
              "GlobalSecondaryIndexUpdate object");
  }
  if (creation) return add_index(request, *creation, table);
  if (update) return update_index(*update, table);
  TRY(Index* const index, global_index_of(*deletion, table));
  more.push_back(leave_index_behind(table, *index));
  table.indexes.erase(table.indexes.begin() + (index - table.indexes.data()));
  drop_unused_definitions(table);
  return {};
}

Outcome<void> change_indexes(const Members& request, Table& table,
                             std::vector<kv::Mutation>& more) {
  TRY(const auto elements, request.objects("GlobalSecondaryIndexUpdates"));
  const auto count = std::count_if(elements.begin(), elements.end(), [](const Members& element) {
    return element.has("Create") || element.has("Delete");
  });
  if (count > 1) {
    return Refusal{ErrorType::limit_exceeded,
                   "Subscriber limit exceeded: Only 1 online index can be created or deleted "
                   "simultaneously per table"};
  }
  std::set<std::string> changed;
  for (const Members& element : elements) {
    for (const std::string_view action : {"Create", "Delete", "Update"}) {
      TRY(const auto members, element.object(action));
      if (!members) continue;
      TRY(const std::string name, members->required_text("IndexName"));
      if (changed.insert(name).second) continue;
      return invalid_values(
          "Only one global secondary index update per index is allowed simultaneously. Index: " +
          name);
    }
    TRY(change_index(request, element, table, more));
  }
  return {};
}

// True if the request has any member that UpdateTable knows. An empty list does not count.
bool has_change(const Members& request) {
  constexpr std::string_view kChanges[] = {
      "BillingMode",
      "DeletionProtectionEnabled",
      "DisassociationProtectionEnabled",
      "GlobalSecondaryIndexUpdates",
      "GlobalTableSettingsReplicationMode",
      "GlobalTableWitnessUpdates",
      "MultiRegionConsistency",
      "OnDemandThroughput",
      "ProvisionedThroughput",
      "ReplicaUpdates",
      "SSESpecification",
      "StreamSpecification",
      "TableClass",
      "VectorIndexUpdates",
      "WarmThroughput",
  };
  return std::any_of(std::begin(kChanges), std::end(kChanges), [&](std::string_view name) {
    const json::value* const change = request.find(name);
    return change != nullptr && !(change->is_array() && change->get_array().empty());
  });
}

Outcome<void> change_settings(const Members& request, Table& table) {
  if (!has_change(request)) {
    return validation(
        "At least one of ProvisionedThroughput, BillingMode, UpdateStreamEnabled, "
        "GlobalSecondaryIndexUpdates, SSESpecification, ReplicaUpdates, DeletionProtectionEnabled, "
        "OnDemandThroughput, WarmThroughput or TableClass is required");
  }
  TRY(const std::string billing,
      request.choice("BillingMode", {"PROVISIONED", "PAY_PER_REQUEST"},
                     table.is_on_demand ? "PAY_PER_REQUEST" : "PROVISIONED"));
  const bool was_on_demand = std::exchange(table.is_on_demand, billing == "PAY_PER_REQUEST");
  const bool is_switched = was_on_demand != table.is_on_demand;
  if (request.has("ProvisionedThroughput") || is_switched) {
    TRY(table.throughput, parse_throughput(request, table.is_on_demand));
  }
  if (is_switched) {
    table.capacity.on_demand = {};
    for (Index& index : table.indexes) {
      index.capacity.on_demand = {};
      if (index.is_global) index.throughput = table.throughput;
    }
  }
  TRY(parse_capacity_settings(request, table.capacity));
  TRY(parse_encryption(request, table.encryption));
  TRY(table.is_protected, request.flag("DeletionProtectionEnabled", table.is_protected));
  TRY(table.table_class,
      request.choice("TableClass", {"STANDARD", "STANDARD_INFREQUENT_ACCESS"}, table.table_class));
  return {};
}

// A partition of DynamoDB serves 3,000 read units or 1,000 write units. A table that asks for no
// more has one partition there, and programs rely on its stream having one shard.
bool fits_one_partition(const Table& table) {
  const auto [reads, writes] = table.throughput;
  return !table.is_on_demand && reads <= 3000 && writes <= 1000 && reads + 3 * writes <= 3000;
}

// What AWS says of tables that were never prepared for more.
constexpr std::int64_t kWarmReadUnits = 12'000;
constexpr std::int64_t kWarmWriteUnits = 4'000;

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
          {"Status", status}};
}

json::object units_to_json(const NamedUnits& units, std::string_view read, std::string_view write) {
  json::object object;
  if (units.read) object.emplace(read, *units.read);
  if (units.write) object.emplace(write, *units.write);
  return object;
}

json::object describe_index(const Table& table, const Index& index, const std::string& table_arn) {
  json::object description{{"IndexName", index.name},
                           {"KeySchema", to_json(index.key)},
                           {"Projection", projection_to_json(index)},
                           {"IndexSizeBytes", 0},
                           {"ItemCount", 0},
                           {"IndexArn", table_arn + "/index/" + index.name}};
  if (!index.is_global) return description;
  const std::string_view status = index.is_backfilling ? "CREATING" : "ACTIVE";
  description["IndexStatus"] = status;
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
  description["StreamSpecification"] = {{"StreamEnabled", true},
                                        {"StreamViewType", name_of(table.stream->view)}};
}

constexpr std::size_t kTagsMax = 50;
// Clients ask for these before they plan; nothing here is limited by them.
constexpr int kAccountUnitsMax = 80'000;
constexpr int kTableUnitsMax = 40'000;

Refusal too_many_tags() {
  return validation("Number of Tags exceed the current limit for the provided ResourceArn");
}

// Operations on tags name a missing table by its ARN.
template <typename T>
Outcome<T> named_by_arn(Outcome<T> outcome, const Members& request) {
  if (outcome || outcome.error().type != ErrorType::resource_not_found) return outcome;
  TRY(const std::string arn, request.required_text("ResourceArn"));
  return resource_not_found("ResourceArn: " + arn);
}

// The table in a request about continuous backups.
Outcome<void> find_backed_up_table(const Context& context, const Call& call) {
  TRY(const std::string name, table_name_of(call.request));
  const auto table = context.store.read(name, call.deadline);
  if (table) return {};
  return table.error().type == ErrorType::resource_not_found ? table_not_found(name)
                                                             : table.error();
}

std::string backups_disabled() {
  return json::serialize(json::object{
      {"ContinuousBackupsDescription",
       {{"ContinuousBackupsStatus", "DISABLED"},
        {"PointInTimeRecoveryDescription", {{"PointInTimeRecoveryStatus", "DISABLED"}}}}}});
}

}  // namespace

Outcome<std::string> table_name_of(const Members& request, std::string_view member) {
  TRY(const std::string name, request.required_text(member));
  return parse_table_name(name);
}

void write_table(const Table& table, std::vector<kv::Mutation>& mutations) {
  const Bytes record = table.encode();
  mutations.push_back({table_record_key(table.name), record});
  for (std::uint32_t partition = 0; partition < table.partitions; ++partition) {
    mutations.push_back({mark_key(table, partition), Bytes()});
    mutations.push_back({record_copy_key(table, partition), record});
  }
}

void abandon_partitions(const Table& table, std::vector<kv::Mutation>& mutations) {
  mutations.push_back(leave_table_behind(table));
  for (std::uint32_t partition = 0; partition < table.partitions; ++partition) {
    mutations.push_back({mark_key(table, partition), std::nullopt});
    mutations.push_back({record_copy_key(table, partition), std::nullopt});
  }
}

Outcome<bool> replace_table(const Context& context, const Table& table,
                            std::vector<kv::Mutation> more, Deadline deadline) {
  const Bytes key = table_record_key(table.name);
  kv::Batch batch{.conditions = {version_is(key, table.version)}, .mutations = std::move(more)};
  write_table(table, batch.mutations);
  context.store.forget(table.name);
  TRY(const kv::BatchOutcome outcome, context.store.execute(std::move(batch), deadline));
  return outcome.applied;
}

Answer create_table(const Context& context, const Call& call) {
  TRY(Table table, parse_table(call.request));
  TRY(check_table_encryption(context, table.encryption));
  TRY(table.tags, parse_tags(call.request));
  // Its first 8 octets alone tell the table's keys from those of others.
  table.id = context.store.new_identifier();
  table.id.replace(0, 8, digest_of_name(table.id));
  table.created_ms = date::to_show(context.clock);
  table.partitions = fits_one_partition(table) ? 1 : kPartitions;
  const Bytes key = table_record_key(table.name);
  kv::Batch batch{.conditions = {is_absent(key)}};
  TRY(apply_stream_specification(context, call, table, batch.mutations));
  if (table.stream) {
    batch.conditions.push_back(is_absent(stream_key(table.name, stream_name_of(table).label)));
  }
  write_table(table, batch.mutations);
  context.store.forget(table.name);
  TRY(const kv::BatchOutcome outcome, context.store.execute(std::move(batch), call.deadline));
  if (!outcome.applied) return in_use("Table already exists: " + table.name);
  return table_json(context, table, {}, "CREATING", "TableDescription");
}

Answer describe_table(const Context& context, const Call& call) {
  TRY(const std::string name, table_name_of(call.request));
  TRY(const Table table, context.store.read(name, call.deadline));
  TRY(const TableSize size, read_size(context, table, call.deadline));
  return table_json(context, table, size, "ACTIVE", "Table");
}

Answer list_tables(const Context& context, const Call& call) {
  TRY(const auto start, call.request.text("ExclusiveStartTableName"));
  TRY(const auto limit, call.request.integer("Limit"));
  kv::KeyRange range = table_records();
  if (start) range.from = table_record_key(*start) + '\0';
  const auto wanted = static_cast<std::size_t>(limit.value_or(kTablesListedMax));
  json::array names;
  while (names.size() < wanted && range.from < range.to) {
    TRY(kv::ScanReply reply, context.store.scan({.from = range.from,
                                                 .to = range.to,
                                                 .rows_limit = wanted - names.size(),
                                                 .value_octets = 0},
                                                call.deadline));
    for (const kv::ScannedRow& row : reply.rows) names.emplace_back(name_of_table_record(row.key));
    range.from = std::move(reply.covered_to);
  }
  json::object answer;
  if (range.from < range.to && !names.empty()) answer["LastEvaluatedTableName"] = names.back();
  answer["TableNames"] = std::move(names);
  return json::serialize(answer);
}

Answer update_table(const Context& context, const Call& call) {
  TRY(const std::string name, table_name_of(call.request));
  while (true) {
    TRY(Table table, context.store.read(name, call.deadline));
    std::vector<kv::Mutation> more;
    if (table.is_backfilling()) return being_changed(table);
    TRY(change_settings(call.request, table));
    if (call.request.has("SSESpecification")) {
      TRY(check_table_encryption(context, table.encryption));
    }
    TRY(change_indexes(call.request, table, more));
    TRY(apply_stream_specification(context, call, table, more));
    TRY(const TableSize size, read_size(context, table, call.deadline));
    TRY(const bool is_done, replace_table(context, table, std::move(more), call.deadline));
    if (is_done) return table_json(context, table, size, "UPDATING", "TableDescription");
  }
}

Answer delete_table(const Context& context, const Call& call) {
  TRY(const std::string name, table_name_of(call.request));
  while (true) {
    TRY(Table table, context.store.read(name, call.deadline));
    if (table.is_backfilling()) return being_changed(table);
    if (table.is_protected) {
      return validation(
          "Resource cannot be deleted as it is currently protected against deletion. "
          "Disable deletion protection first.");
    }
    const Bytes key = table_record_key(name);
    kv::Batch batch{.conditions = {version_is(key, table.version)},
                    .mutations = {{key, std::nullopt}}};
    if (table.has_stream()) batch.mutations.push_back(close_stream(table));
    abandon_partitions(table, batch.mutations);
    context.store.forget(name);
    TRY(const kv::BatchOutcome outcome, context.store.execute(std::move(batch), call.deadline));
    if (!outcome.applied) continue;
    return table_json(context, table, {}, "DELETING", "TableDescription");
  }
}

// How answers describe tables (table_definition.h).

json::value to_json(const KeySchema& key) {
  json::array elements{{{"AttributeName", key.partition}, {"KeyType", "HASH"}}};
  if (!key.sort.empty()) {
    elements.push_back({{"AttributeName", key.sort}, {"KeyType", "RANGE"}});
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
  for (const std::string& name : index.included) names.emplace_back(name);
  return {{"ProjectionType", "INCLUDE"}, {"NonKeyAttributes", std::move(names)}};
}

json::value attributes_to_json(const Table& table) {
  json::array definitions;
  for (const auto& [name, type] : table.attributes) {
    definitions.push_back({{"AttributeName", name}, {"AttributeType", name_of(type)}});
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

json::value describe_table(const Table& table, const Options& options, std::string_view status,
                           const TableSize& size) {
  const std::string_view region = options.region;
  const std::string arn = arn_of(table, region);
  json::object description{{"AttributeDefinitions", attributes_to_json(table)},
                           {"TableName", table.name},
                           {"KeySchema", to_json(table.key)},
                           {"TableStatus", status},
                           {"CreationDateTime", table.created_ms / 1000},
                           {"ProvisionedThroughput", throughput_to_json(table.throughput)},
                           {"TableSizeBytes", size.bytes},
                           {"ItemCount", size.items},
                           {"TableArn", arn},
                           {"TableId", uuid_of(table.id)},
                           {"DeletionProtectionEnabled", table.is_protected}};
  add_capacity_settings(table.capacity, description);
  description["WarmThroughput"] =
      warm_throughput(table.capacity.warm, table.throughput, table.is_on_demand, status);
  // The table may have been stored by a node that confirmed more than this one.
  if (!table.encryption.type.empty() && confirms_encryption(options.encryption)) {
    json::object encryption{{"Status", "ENABLED"}, {"SSEType", table.encryption.type}};
    if (!table.encryption.key.empty() &&
        confirms_encryption(options.encryption, has_own_key(table.encryption))) {
      encryption["KMSMasterKeyArn"] = table.encryption.key;
    }
    description["SSEDescription"] = std::move(encryption);
  }
  if (table.is_on_demand) {
    description["BillingModeSummary"] = {
        {"BillingMode", "PAY_PER_REQUEST"},
        {"LastUpdateToPayPerRequestDateTime", table.created_ms / 1000}};
  }
  if (!table.table_class.empty()) {
    description["TableClassSummary"] = {{"TableClass", table.table_class}};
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

// Time to live, tags, and what clients ask of the service.

Outcome<std::map<std::string, std::string>> parse_tags(const Members& request) {
  std::map<std::string, std::string> tags;
  TRY(const auto elements, request.objects("Tags"));
  for (const Members& element : elements) {
    TRY(std::string key, element.required_text("Key"));
    TRY(std::string value, element.required_text("Value"));
    if (key.starts_with("aws:")) {
      return validation("Tag Key cannot be prefixed with aws:, Key: " + key);
    }
    for (const std::string* const text : {&key, &value}) {
      if (is_tag_text(*text)) continue;
      return validation("Tags have letters, digits, white space and + - = . _ : / @ only, not: " +
                        *text);
    }
    if (!tags.emplace(key, std::move(value)).second) {
      return validation("Duplicate tag key: " + key);
    }
  }
  if (tags.size() > kTagsMax) return too_many_tags();
  return tags;
}

Answer describe_time_to_live(const Context& context, const Call& call) {
  TRY(const std::string name, table_name_of(call.request));
  TRY(const Table table, context.store.read(name, call.deadline));
  json::object description{
      {"TimeToLiveStatus", table.ttl_attribute.empty() ? "DISABLED" : "ENABLED"}};
  if (!table.ttl_attribute.empty()) description["AttributeName"] = table.ttl_attribute;
  return json::serialize(json::object{{"TimeToLiveDescription", std::move(description)}});
}

Answer update_time_to_live(const Context& context, const Call& call) {
  TRY(const std::string name, table_name_of(call.request));
  TRY(const auto specification, call.request.object("TimeToLiveSpecification"));
  if (!specification) {
    return broken_constraint("null", "TimeToLiveSpecification", "Member must not be null");
  }
  TRY(const std::string attribute, specification->required_text("AttributeName"));
  TRY(const bool is_enabled, specification->flag("Enabled"));
  const auto change = [&](Table& table) -> Outcome<void> {
    if (is_enabled != table.ttl_attribute.empty()) {
      return validation("TimeToLive is already " +
                        std::string(is_enabled ? "enabled" : "disabled"));
    }
    if (!is_enabled && table.ttl_attribute != attribute) {
      return validation(
          "TimeToLive is active on a different AttributeName: current AttributeName "
          "is " +
          table.ttl_attribute);
    }
    table.ttl_attribute = is_enabled ? attribute : "";
    return {};
  };
  TRY(change_table(context, name, change, call.deadline));
  return json::serialize(json::object{
      {"TimeToLiveSpecification", {{"AttributeName", attribute}, {"Enabled", is_enabled}}}});
}

Answer tag_resource(const Context& context, const Call& call) {
  TRY(const std::string name, table_name_of(call.request, "ResourceArn"));
  TRY(const auto tags, parse_tags(call.request));
  const auto change = [&](Table& table) -> Outcome<void> {
    for (const auto& [key, value] : tags) table.tags.insert_or_assign(key, value);
    if (table.tags.size() > kTagsMax) return too_many_tags();
    return {};
  };
  TRY(named_by_arn(change_table(context, name, change, call.deadline), call.request));
  return std::string("{}");
}

Answer untag_resource(const Context& context, const Call& call) {
  TRY(const std::string name, table_name_of(call.request, "ResourceArn"));
  TRY(const auto keys, call.request.texts("TagKeys"));
  const auto change = [&](Table& table) -> Outcome<void> {
    for (const std::string& key : keys) table.tags.erase(key);
    return {};
  };
  TRY(named_by_arn(change_table(context, name, change, call.deadline), call.request));
  return std::string("{}");
}

Answer list_tags_of_resource(const Context& context, const Call& call) {
  TRY(const std::string name, table_name_of(call.request, "ResourceArn"));
  TRY(const Table table, named_by_arn(context.store.read(name, call.deadline), call.request));
  json::array tags;
  for (const auto& [key, value] : table.tags) tags.push_back({{"Key", key}, {"Value", value}});
  return json::serialize(json::object{{"Tags", std::move(tags)}});
}

Answer describe_continuous_backups(const Context& context, const Call& call) {
  TRY(find_backed_up_table(context, call));
  return backups_disabled();
}

// Switching them on was refused before (unused_features.h).
Answer update_continuous_backups(const Context& context, const Call& call) {
  constexpr std::string_view kSpecification = "PointInTimeRecoverySpecification";
  TRY(const auto specification, call.request.object(kSpecification));
  if (!specification || !specification->has("PointInTimeRecoveryEnabled")) {
    return broken_constraint("null", kSpecification, "Member must not be null");
  }
  TRY(find_backed_up_table(context, call));
  return backups_disabled();
}

// The service is where the client has found it.
Answer describe_endpoints(const Context&, const Call& call) {
  json::object endpoint{{"Address", call.host}, {"CachePeriodInMinutes", 1440}};
  json::array endpoints;
  endpoints.push_back(std::move(endpoint));
  return json::serialize(json::object{{"Endpoints", std::move(endpoints)}});
}

Answer describe_limits(const Context&, const Call&) {
  return json::serialize(json::object{{"AccountMaxReadCapacityUnits", kAccountUnitsMax},
                                      {"AccountMaxWriteCapacityUnits", kAccountUnitsMax},
                                      {"TableMaxReadCapacityUnits", kTableUnitsMax},
                                      {"TableMaxWriteCapacityUnits", kTableUnitsMax}});
}

}  // namespace keelson::api::dynamodb
