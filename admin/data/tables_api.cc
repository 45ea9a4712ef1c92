// Tested by tests/admin/tables_api_test.cc.
#include "admin/data/tables_api.h"

#include <algorithm>
#include <boost/json.hpp>

#include "admin/requests/base64url.h"
#include "admin/requests/catalogue.h"
#include "admin/requests/data_request.h"
#include "admin/requests/json_body.h"
#include "core/dynamodb/store/item_writer.h"
#include "core/dynamodb/store/table_keys.h"
#include "core/dynamodb/values/attribute_json.h"
#include "core/http/date.h"

namespace keelson::admin {

namespace json = boost::json;

namespace {

constexpr std::size_t kItemsOnPage = 25;
constexpr std::size_t kItemsOnPageMax = 100;
constexpr std::size_t kItemsFilteredMax = 5000;
// An item may be nested 32 levels deep, and each of them has two in JSON.
constexpr std::size_t kAnswerLevelsDeepest = 100;

// A refusal of DynamoDB, in this API's words.
api::HttpResponse explain_dynamodb(const api::HttpResponse& refused) {
  const json::object said = parse_object(refused.body).value_or(json::object());
  const std::string whole = text_in(said, "__type");
  const std::string type = whole.substr(whole.find('#') + 1);
  std::string message = text_in(said, "message");
  if (message.empty()) message = text_in(said, "Message");
  if (type == "InternalServerError") return leader_unavailable(message, true);
  if (type == "ThrottlingException") return leader_unavailable(message, false);
  if (type == "ResourceNotFoundException") return api::json_error(404, "not_found", message);
  if (type == "ResourceInUseException") return api::json_error(409, "already_exists", message);
  return invalid_request(message);
}

// {"name":"id","type":"S"}
OrRefusal<json::object> parse_key(const JsonBody& body, const char* field) {
  const json::value* const value = body.find(field);
  json::object key = value != nullptr && value->is_object() ? value->get_object() : json::object();
  const std::string type = text_in(key, "type");
  if (text_in(key, "name").empty() || (type != "S" && type != "N" && type != "B") ||
      key.size() != 2) {
    return bad_field(field, R"(must be {"name":NAME,"type":"S", "N" or "B"})");
  }
  return key;
}

struct KeyDefinition {
  json::array schema;
  json::array attributes;
};

OrRefusal<KeyDefinition> parse_keys(const JsonBody& body) {
  json::array schema;
  json::array attributes;
  const auto add = [&](const json::object& key, const char* kind) {
    schema.push_back(json::object{{"AttributeName", key.at("name")}, {"KeyType", kind}});
    attributes.push_back(
        json::object{{"AttributeName", key.at("name")}, {"AttributeType", key.at("type")}});
  };
  TRY(const json::object partition, parse_key(body, "partition_key"));
  add(partition, "HASH");
  if (body.find("sort_key") != nullptr) {
    TRY(const json::object sort, parse_key(body, "sort_key"));
    add(sort, "RANGE");
  }
  return KeyDefinition{std::move(schema), std::move(attributes)};
}

json::object described_key(const api::dynamodb::Table& table, const std::string& name) {
  const auto type = table.attributes.find(name);
  return {{"name", name}, {"type", type == table.attributes.end() ? "S" : name_of(type->second)}};
}

// An attribute map out of base64url, or nothing.
std::optional<json::object> parse_id(std::string_view id) {
  auto key = parse_object(base64url_decode(id).value_or(""));
  if (key && key->empty()) return std::nullopt;
  return key;
}

api::HttpResponse changed_meanwhile() {
  return api::json_error(412, "precondition_failed",
                         "Another client has changed or deleted this item since it was read. "
                         "Nothing was saved: read it again.");
}

api::HttpResponse exists_already() {
  return api::json_error(412, "precondition_failed",
                         "There is an item with this key already, and it was not replaced.");
}

// Returns the item's id. With an index it has the index's key too, and is a position in the index.
std::string position_of(const api::dynamodb::Table& table, const json::object& item,
                        const api::dynamodb::Index* index = nullptr) {
  json::object key;
  const auto add = [&](const api::dynamodb::KeySchema& schema) {
    for (const std::string& name : schema.names()) {
      // Somebody may have put another table in its place meanwhile.
      if (const json::value* const value = item.if_contains(name)) key[name] = *value;
    }
  };
  add(table.key);
  if (index != nullptr) add(index->key);
  return base64url_encode(json::serialize(key));
}

json::object described_index(const api::dynamodb::Table& table, const api::dynamodb::Index& index) {
  json::object entry{{"name", index.name},
                     {"is_global", index.is_global},
                     {"is_ready", !index.is_backfilling},
                     {"partition_key", described_key(table, index.key.partition)}};
  if (!index.key.sort.empty()) entry["sort_key"] = described_key(table, index.key.sort);
  return entry;
}

json::object index_update(const std::string& table, const char* action, const json::object& index) {
  json::array updates;
  updates.push_back(json::object{{action, index}});
  return {{"TableName", table}, {"GlobalSecondaryIndexUpdates", std::move(updates)}};
}

// Translates the parameters of GET /items into the members of a Query or a Scan.
OrRefusal<json::object> search_of(const api::HttpRequest& request, const PageRequest& page) {
  struct Parameter {
    const char *name, *member;
    bool is_json;
  };
  static constexpr Parameter kParameters[] = {{"index", "IndexName", false},
                                              {"key", "KeyConditionExpression", false},
                                              {"filter", "FilterExpression", false},
                                              {"names", "ExpressionAttributeNames", true},
                                              {"values", "ExpressionAttributeValues", true}};
  json::object search;
  for (const auto& [name, member, is_json] : kParameters) {
    const std::string text = query_value(request, name);
    if (text.empty()) continue;
    search[member] = text;
    if (!is_json) continue;
    auto object = parse_object(text);
    if (!object) return invalid_request(std::string(name) + ": must be a JSON object");
    search[member] = *std::move(object);
  }
  if (const std::string order = query_value(request, "order"); !order.empty()) {
    if (order != "descending" || !search.contains("KeyConditionExpression")) {
      return invalid_request("order: can only be descending, and needs a key");
    }
    search["ScanIndexForward"] = false;
  }
  if (!page.next_token.empty()) {
    auto from = parse_id(page.next_token);
    if (!from)
      return invalid_request("next_token: is not valid; pass the one from the previous page");
    search["ExclusiveStartKey"] = *std::move(from);
  }
  // One item more than the page holds shows whether there is a next page.
  search["Limit"] = search.contains("FilterExpression") ? kItemsFilteredMax : page.limit + 1;
  return search;
}

}  // namespace

api::DynamoDbAdapter& TablesApi::dynamodb() {
  if (!dynamodb_) {
    dynamodb_ = std::make_unique<api::DynamoDbAdapter>(clock_, scheduler_, random_, store_, nullptr,
                                                       api::dynamodb::Options{.region = region_});
  }
  return *dynamodb_;
}

OrRefusal<json::object> TablesApi::ask(std::string_view operation, const json::object& body,
                                       Deadline deadline) {
  api::HttpRequest request;
  request.method = "POST";
  request.set_target("/");
  request.headers.add("X-Amz-Target", "DynamoDB_20120810." + std::string(operation));
  request.body = json::serialize(body);
  request.arrived = clock_.now();
  const api::HttpResponse answer = dynamodb().handle(request, deadline);
  if (answer.status != 200) return explain_dynamodb(answer);
  auto object = parse_object(answer.body, kAnswerLevelsDeepest);
  CHECK(object.has_value());
  return *std::move(object);
}

// Nobody may be able to say now whether it is there.
OrRefusal<api::dynamodb::Table> TablesApi::find(const std::string& name, Deadline deadline) {
  auto found = dynamodb().context().store.read(name, deadline);
  if (found) return *std::move(found);
  const api::dynamodb::Refusal& refusal = found.error();
  if (refusal.type != api::dynamodb::ErrorType::resource_not_found) {
    return leader_unavailable(refusal.message, false);
  }
  return api::json_error(404, "not_found", refusal.message);
}

api::HttpResponse TablesApi::handle(const api::HttpRequest& request, const Caller& caller,
                                    std::string_view rest, Deadline deadline) {
  TRY(const NamedPath path, NamedPath::of(rest, {"items", "items/", "indexes", "indexes/"}));
  TRY(expect_allowed(request, caller));
  if (path.name.empty()) return tables(request, deadline);
  if (path.part.empty()) return table(request, path.name, deadline);
  if (path.part == "indexes") {
    return path.id ? delete_index(request, path.name, *path.id, deadline)
                   : create_index(request, path.name, deadline);
  }
  if (!path.id) return items(request, path.name, deadline);
  return item(request, path.name, *path.id, deadline);
}

api::HttpResponse TablesApi::tables(const api::HttpRequest& request, Deadline deadline) {
  if (request.method == "POST") return create(request, deadline);
  const auto add = [](json::array& list, const std::string& name, const kv::VersionedValue&) {
    list.push_back(json::string(name));
  };
  return list_names(request, store_,
                    {.member = "tables",
                     .key_beginning = api::dynamodb::table_record_key({}),
                     .add = add,
                     .value_octets = 0},
                    deadline);
}

api::HttpResponse TablesApi::create(const api::HttpRequest& request, Deadline deadline) {
  TRY(const JsonBody body, JsonBody::of(request, {"table_name", "partition_key", "sort_key"}));
  TRY(const std::string name, body.text("table_name"));
  TRY(const KeyDefinition key, parse_keys(body));
  TRY(ask("CreateTable",
          {{"TableName", name},
           {"KeySchema", key.schema},
           {"AttributeDefinitions", key.attributes},
           {"BillingMode", "PAY_PER_REQUEST"}},
          deadline));
  return json_answer(201, json::object{{"name", name}});
}

api::HttpResponse TablesApi::create_index(const api::HttpRequest& request, const std::string& name,
                                          Deadline deadline) {
  TRY(expect_method(request, {"POST"}));
  TRY(const JsonBody body, JsonBody::of(request, {"index_name", "partition_key", "sort_key"}));
  TRY(const std::string index, body.text("index_name"));
  TRY(const KeyDefinition key, parse_keys(body));
  TRY(const api::dynamodb::Table table, find(name, deadline));
  json::object creation{{"IndexName", index},
                        {"KeySchema", key.schema},
                        {"Projection", json::object{{"ProjectionType", "ALL"}}}};
  if (!table.is_on_demand) {
    creation["ProvisionedThroughput"] =
        json::object{{"ReadCapacityUnits", table.throughput.read_units},
                     {"WriteCapacityUnits", table.throughput.write_units}};
  }
  json::object update = index_update(name, "Create", creation);
  update["AttributeDefinitions"] = key.attributes;
  TRY(ask("UpdateTable", update, deadline));
  return json_answer(201, json::object{{"name", index}});
}

api::HttpResponse TablesApi::delete_index(const api::HttpRequest& request, const std::string& name,
                                          const std::string& index, Deadline deadline) {
  TRY(expect_method(request, {"DELETE"}));
  TRY(ask("UpdateTable", index_update(name, "Delete", {{"IndexName", index}}), deadline));
  return no_content();
}

api::HttpResponse TablesApi::table(const api::HttpRequest& request, const std::string& name,
                                   Deadline deadline) {
  TRY(expect_method(request, {"GET", "HEAD", "DELETE"}));
  if (!is_read(request)) {
    TRY(ask("DeleteTable", {{"TableName", name}}, deadline));
    return no_content();
  }
  TRY(const json::object described, ask("DescribeTable", {{"TableName", name}}, deadline));
  const json::object& said = described.at("Table").as_object();
  TRY(const api::dynamodb::Table found, find(name, deadline));
  json::array indexes;
  json::array details;
  for (const api::dynamodb::Index& index : found.indexes) {
    indexes.push_back(json::string(index.name));
    details.push_back(described_index(found, index));
  }
  json::object answer{{"name", name},
                      {"status", said.at("TableStatus")},
                      {"created_at", api::iso_date(found.created_ms)},
                      {"item_count", said.at("ItemCount")},
                      {"size", said.at("TableSizeBytes")},
                      {"partition_key", described_key(found, found.key.partition)}};
  if (!found.key.sort.empty()) answer["sort_key"] = described_key(found, found.key.sort);
  answer["indexes"] = std::move(indexes);
  answer["index_details"] = std::move(details);
  return json_answer(200, answer);
}

api::HttpResponse TablesApi::items(const api::HttpRequest& request, const std::string& name,
                                   Deadline deadline) {
  TRY(expect_method(request, {"GET", "HEAD"}));
  TRY(const PageRequest page, PageRequest::of(request, kItemsOnPage, kItemsOnPageMax));
  TRY(json::object search, search_of(request, page));
  search["TableName"] = name;
  const char* const operation = search.contains("KeyConditionExpression") ? "Query" : "Scan";
  TRY(const json::object read, ask(operation, search, deadline));
  TRY(const api::dynamodb::Table table, find(name, deadline));
  const json::array& matches = read.at("Items").as_array();
  json::array found;
  for (const json::value& each : matches) {
    if (found.size() == page.limit) break;
    found.push_back(json::object{{"id", position_of(table, each.as_object())}, {"item", each}});
  }
  json::object answer{{"items", std::move(found)}};
  if (matches.size() > page.limit) {
    answer["next_token"] = position_of(table, matches[page.limit - 1].as_object(),
                                       table.find_index(text_in(search, "IndexName")));
  } else if (const json::value* const last = read.if_contains("LastEvaluatedKey")) {
    answer["next_token"] = base64url_encode(json::serialize(*last));
  }
  return json_answer(200, answer);
}

api::HttpResponse TablesApi::item(const api::HttpRequest& request, const std::string& name,
                                  std::string_view id, Deadline deadline) {
  const auto key = parse_id(id);
  if (!key) {
    return api::json_error(400, "invalid_path",
                           "an item is named by its key, a JSON attribute map in base64url");
  }
  TRY(expect_method(request, {"GET", "HEAD", "PUT", "DELETE"}));
  if (request.method == "PUT") return put_item(request, name, *key, deadline);
  if (!is_read(request)) return write(request, name, *key, *key, deadline);
  TRY(const json::object found, ask("GetItem", {{"TableName", name}, {"Key", *key}}, deadline));
  const json::value* const item = found.if_contains("Item");
  if (item == nullptr) return api::json_error(404, "not_found", "there is no item with this key");
  api::HttpResponse answer = json_answer(200, json::object{{"item", *item}});
  answer.headers.add("ETag", etag_of(json::serialize(*item)));
  return answer;
}

OrRefusal<std::optional<api::dynamodb::Item>> TablesApi::expected_item(
    const api::HttpRequest& request, const std::string& name, const json::object& key,
    Deadline deadline) {
  using api::dynamodb::Item;
  TRY(const Precondition condition, Precondition::of(request));
  if (condition.must_be_new) return std::optional(Item());
  if (condition.etag.empty()) return std::optional<Item>();
  TRY(const json::object found, ask("GetItem", {{"TableName", name}, {"Key", key}}, deadline));
  const json::value* const item = found.if_contains("Item");
  if (item == nullptr || !condition.holds(json::serialize(*item))) return changed_meanwhile();
  auto parsed = api::dynamodb::parse_attribute_map(*item, "Item");
  CHECK(parsed.has_value());
  return std::optional(*std::move(parsed));
}

api::HttpResponse TablesApi::write(const api::HttpRequest& request, const std::string& name,
                                   const json::object& key, const json::object& item,
                                   Deadline deadline) {
  namespace dynamodb = api::dynamodb;
  const bool is_put = request.method == "PUT";
  TRY(auto expected, expected_item(request, name, key, deadline));
  if (!expected) {
    TRY(ask(is_put ? "PutItem" : "DeleteItem",
            {{"TableName", name}, {is_put ? "Item" : "Key", item}}, deadline));
    return no_content();
  }
  const bool must_be_new = expected->empty();
  const auto act = [&]() -> dynamodb::Outcome<void> {
    using Verb = dynamodb::ItemAction::Kind;
    TRY(dynamodb::Item written, dynamodb::parse_attribute_map(item, "Item"));
    dynamodb::ItemAction action{.kind = is_put ? Verb::put : Verb::remove,
                                .table = name,
                                .item = std::move(written),
                                .expected = *std::move(expected)};
    dynamodb::WriteRequest whole{.actions = {}, .answer = [](const auto&) { return ""; }};
    whole.actions.push_back(std::move(action));
    TRY(dynamodb::WriteOutcome outcome,
        dynamodb::write_items(this->dynamodb().context(), whole, deadline));
    if (!outcome.reasons.empty()) return *std::move(outcome.reasons[0]);
    return {};
  };
  const auto written = act();
  if (written) return no_content();
  if (written.error().type == dynamodb::ErrorType::conditional_check_failed) {
    return must_be_new ? exists_already() : changed_meanwhile();
  }
  return explain_dynamodb({.body = dynamodb::body_of(written.error())});
}

api::HttpResponse TablesApi::put_item(const api::HttpRequest& request, const std::string& name,
                                      const json::object& key, Deadline deadline) {
  TRY(const JsonBody body, JsonBody::of(request, {"item"}));
  const json::value* const value = body.find("item");
  const json::object* const item = value == nullptr ? nullptr : value->if_object();
  if (item == nullptr) return bad_field("item", "must be an attribute map");
  TRY(const api::dynamodb::Table table, find(name, deadline));
  // Else an editor that changes a key would leave the old item behind, and hit another one.
  const std::vector<std::string> names = table.key.names();
  const bool is_meant = key.size() == names.size() &&
                        std::all_of(names.begin(), names.end(), [&](const std::string& attribute) {
                          const json::value* const asked = key.if_contains(attribute);
                          const json::value* const given = item->if_contains(attribute);
                          return asked != nullptr && given != nullptr && *asked == *given;
                        });
  if (!is_meant) return bad_field("item", "has another key than its path");
  return write(request, name, key, *item, deadline);
}

}  // namespace keelson::admin
