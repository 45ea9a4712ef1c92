// Tested by the scenario aws_referee.
#include "core/aws_faults/item_history.h"

#include <boost/json.hpp>

#include "core/dynamodb/partiql/partiql_keys.h"
#include "core/dynamodb/partiql/partiql_statement.h"
#include "core/dynamodb/store/table_keys.h"
#include "core/dynamodb/values/attribute_json.h"

namespace keelson::aws_faults {

namespace json = boost::json;
namespace dynamodb = api::dynamodb;

namespace {

// AWS gives no bound, and says that replicas usually agree within a second.
constexpr Duration kStatesKeptFor = std::chrono::seconds(5);
constexpr std::size_t kStatesMax = 256;

dynamodb::KeySchema key_schema_in(const json::value& description) {
  dynamodb::KeySchema key;
  for (const json::value& element : array_in(description, "KeySchema")) {
    (key.partition.empty() ? key.partition : key.sort) = text_in(element, "AttributeName");
  }
  return key;
}

dynamodb::Index described_index(const json::value& description) {
  dynamodb::Index index{.name = text_in(description, "IndexName"),
                        .is_global = has_member(description, "IndexStatus"),
                        .key = key_schema_in(description)};
  const json::value projection = object_in(description, "Projection");
  if (text_in(projection, "ProjectionType") == "ALL") return index;
  index.projection = dynamodb::Index::Projection::include;
  for (const json::value& name : array_in(projection, "NonKeyAttributes")) {
    index.included.emplace_back(name.as_string());
  }
  return index;
}

// With one partition, the keys of its rows sort in the order in which the node reads them.
dynamodb::Table described_table(const json::value& description) {
  using Type = dynamodb::AttributeType;
  dynamodb::Table table{.name = text_in(description, "TableName"),
                        .id = text_in(description, "TableId"),
                        .key = key_schema_in(description),
                        .partitions = 1};
  for (const json::value& attribute : array_in(description, "AttributeDefinitions")) {
    const std::string type = text_in(attribute, "AttributeType");
    table.attributes[text_in(attribute, "AttributeName")] = type == "S"   ? Type::string
                                                            : type == "N" ? Type::number
                                                                          : Type::binary;
  }
  for (const char* const list : {"LocalSecondaryIndexes", "GlobalSecondaryIndexes"}) {
    for (const json::value& index : array_in(description, list)) {
      table.indexes.push_back(described_index(index));
    }
  }
  return table;
}

// Returns the parts of the request that have a Key, an Item or a Statement, with their tables.
std::vector<std::pair<std::string, json::value>> entries_of(const Call& call) {
  const json::value document = object_of(call.document);
  std::vector<std::pair<std::string, json::value>> entries;
  const auto inner = [](const json::value& entry) {
    const bool has_one = entry.is_object() && !entry.get_object().empty();
    return has_one ? entry.get_object().begin()->value() : json::value();
  };
  for (const json::value& entry : array_in(document, "TransactItems")) {
    entries.emplace_back(table_name(text_in(inner(entry), "TableName")), inner(entry));
  }
  for (const char* const list : {"Statements", "TransactStatements"}) {
    for (const json::value& entry : array_in(document, list)) entries.emplace_back("", entry);
  }
  for (const auto& table : object_in(document, "RequestItems")) {
    const std::string name = table_name(table.key_c_str());
    for (const json::value& key : array_in(table.value(), "Keys")) {
      entries.emplace_back(name, json::object{{"Key", key}});
    }
    if (!table.value().is_array()) continue;
    for (const json::value& entry : table.value().get_array())
      entries.emplace_back(name, inner(entry));
  }
  if (entries.empty()) entries.emplace_back(call.resource, document);
  return entries;
}

}  // namespace

std::string key_text(const dynamodb::Table& table, const dynamodb::Item& item) {
  const auto key = dynamodb::key_of_item(table, item);
  return key ? json::serialize(dynamodb::to_json(*key)) : "";
}

dynamodb::Item item_of(const json::value& attributes) {
  auto item = dynamodb::parse_attribute_map(attributes, "Item");
  return item ? *std::move(item) : dynamodb::Item();
}

std::optional<dynamodb::PartiqlStatement> statement_in(const json::value& entry) {
  const auto members = dynamodb::Members::of(entry, "The statement");
  if (!members) return std::nullopt;
  auto statement = dynamodb::read_statement(*members);
  if (!statement) return std::nullopt;
  return *std::move(statement);
}

std::optional<dynamodb::Table> ItemHistory::schema_of(const Call& call, const std::string& table) {
  if (const auto known = schemas_.find(table); known != schemas_.end()) return known->second;
  const api::HttpResponse reply = node_.ask(call, "DescribeTable", {{"TableName", table}});
  if (reply.status != 200) return std::nullopt;
  return schemas_[table] = described_table(object_in(object_of(reply.body), "Table"));
}

std::vector<ItemHistory::ItemName> ItemHistory::items_named_by(const Call& call) {
  std::vector<ItemName> names;
  if (!call.is_on_items()) return names;
  for (const auto& [table, entry] : entries_of(call)) {
    if (call.is_partiql()) {
      const auto statement = statement_in(entry);
      names.push_back(statement ? item_named_by(call, *statement) : ItemName());
      continue;
    }
    const auto schema = schema_of(call, table);
    const dynamodb::Item item =
        item_of(object_in(entry, has_member(entry, "Key") ? "Key" : "Item"));
    names.push_back({table, schema ? key_text(*schema, item) : ""});
  }
  return names;
}

ItemHistory::ItemName ItemHistory::item_named_by(const Call& call,
                                                 const dynamodb::PartiqlStatement& statement) {
  const auto schema = schema_of(call, statement.table);
  if (!schema) return {statement.table, ""};
  const auto demanded = dynamodb::find_key(*schema, statement.where);
  return {statement.table, key_text(*schema, demanded ? demanded->key : statement.item)};
}

void ItemHistory::remember_items_of(const Call& call) {
  for (ItemName& name : items_named_by(call)) {
    const api::HttpResponse reply = node_.ask(
        call, "GetItem",
        {{"TableName", name.table}, {"Key", object_of(name.key)}, {"ConsistentRead", true}});
    if (reply.status != 200) continue;
    states_.push_back({std::move(name), clock_.now(),
                       item_of(object_in(object_of(reply.body), "Item")), call.is_partiql()});
    if (states_.size() > kStatesMax) states_.pop_front();
  }
}

void ItemHistory::forget_table(const std::string& table) {
  schemas_.erase(table);
  std::erase_if(states_, [&](const State& state) { return state.name.table == table; });
}

const std::deque<ItemHistory::State>& ItemHistory::recent_states() {
  while (!states_.empty() && clock_.now() - states_.front().replaced_at > kStatesKeptFor) {
    states_.pop_front();
  }
  return states_;
}

}  // namespace keelson::aws_faults
