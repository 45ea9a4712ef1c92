// Tested by tests/real/aws_faults/test_faults.py.
#include "core/aws_faults/item_history.h"

#include <algorithm>
#include <boost/json.hpp>
#include <optional>

#include "core/base/check.h"
#include "core/dynamodb/expressions/evaluate.h"
#include "core/dynamodb/expressions/request_expressions.h"
#include "core/dynamodb/values/attribute_json.h"

namespace keelson::aws_faults {

namespace json = boost::json;

namespace {

// AWS gives no bound, and says that replicas usually agree within a second.
constexpr Duration kStatesKeptFor = std::chrono::seconds(5);
constexpr std::size_t kStatesMax = 256;

std::vector<std::string> key_names_in(const json::value& description) {
  std::vector<std::string> names;
  for (const json::value& element : array_in(description, "KeySchema")) {
    names.push_back(text_in(element, "AttributeName"));
  }
  return names;
}

// Returns an empty text if the item lacks one of the attributes.
std::string key_text(const json::value& item, const std::vector<std::string>& names) {
  json::object key;
  for (const std::string& name : names) {
    if (!has_member(item, name)) return "";
    key[name] = object_in(item, name);
  }
  return key.empty() ? "" : json::serialize(key);
}

json::value index_named(const json::value& table, const std::string& name) {
  for (const char* const list : {"GlobalSecondaryIndexes", "LocalSecondaryIndexes"}) {
    for (const json::value& index : array_in(table, list)) {
      if (text_in(index, "IndexName") == name) return index;
    }
  }
  return nullptr;
}

// REQUIRES: both items come from the node, and have this key attribute.
std::strong_ordering order_by(const std::string& name, const json::value& a, const json::value& b) {
  const auto value_in = [&](const json::value& item) {
    const json::value key = json::object{{name, object_in(item, name)}};
    const auto parsed = api::dynamodb::parse_attribute_map(key, "Key");
    CHECK(parsed.has_value());
    return parsed->at(name);
  };
  const api::dynamodb::AttributeValue first = value_in(a);
  const api::dynamodb::AttributeValue second = value_in(b);
  // An item that is older than an index may have another type there.
  if (first.type != second.type) return first.type <=> second.type;
  return api::dynamodb::compare(first, second);
}

// Returns the entries that name one item each, with their tables.
std::vector<std::pair<std::string, json::value>> write_entries(const Call& call) {
  const json::value document = object_of(call.document);
  std::vector<std::pair<std::string, json::value>> entries;
  const auto inner = [](const json::value& entry) {
    const bool has_one = entry.is_object() && !entry.get_object().empty();
    return has_one ? entry.get_object().begin()->value() : json::value();
  };
  if (call.is("PutItem") || call.is("UpdateItem") || call.is("DeleteItem")) {
    entries.emplace_back(call.resource, document);
  } else if (call.is("TransactWriteItems")) {
    for (const json::value& entry : array_in(document, "TransactItems")) {
      entries.emplace_back(table_name(text_in(inner(entry), "TableName")), inner(entry));
    }
  } else if (call.is("BatchWriteItem")) {
    for (const auto& table : object_in(document, "RequestItems")) {
      if (!table.value().is_array()) continue;
      for (const json::value& entry : table.value().get_array()) {
        entries.emplace_back(table_name(table.key_c_str()), inner(entry));
      }
    }
  }
  return entries;
}

}  // namespace

// One way to make a result older.
struct ItemHistory::Change {
  json::array* items;
  std::size_t position;
  bool is_shown;      // The result has the item at that position.
  json::value older;  // Null: the item is left out.
  std::string key;
};

// What one read shows of an item: its index, filter and projection.
class ItemHistory::Read {
 public:
  Read(const Call& call, const json::value& request, const Schema& schema)
      : index_(index_named(object_of(schema.description), text_in(request, "IndexName"))),
        index_key_(key_names_in(index_)),
        table_key_(schema.key),
        is_backward_(has_member(request, "ScanIndexForward") &&
                     request.at("ScanIndexForward") == json::value(false)) {
    api::dynamodb::ExpressionMembers members{.has_projection = true};
    if (call.is("Query") || call.is("Scan")) {
      members.condition = "FilterExpression";
      members.legacy_condition = call.is("Query") ? "QueryFilter" : "ScanFilter";
      members.has_key_condition = call.is("Query");
    }
    const auto parsed = api::dynamodb::Members::of(request, "The request");
    if (!parsed) return;
    const auto is_consistent = parsed->flag("ConsistentRead");
    auto expressions = api::dynamodb::parse_expressions(*parsed, members);
    // A local index fetches from the table what it does not have, which is not modelled here.
    const bool may_fetch = has_member(request, "IndexName") && !has_member(index_, "IndexStatus") &&
                           text_in(object_in(index_, "Projection"), "ProjectionType") != "ALL";
    if (is_consistent && !*is_consistent && expressions && !may_fetch) {
      expressions_ = *std::move(expressions);
    }
  }

  bool may_be_old() const { return expressions_.has_value(); }

  // Returns what the read shows of `earlier` in the place of `current`, or null.
  json::value view(const std::string& earlier, const json::value& current) const {
    CHECK(expressions_.has_value());
    if (earlier.empty()) return nullptr;
    json::value old = in_index(object_of(earlier));
    if (!shows_place_of(old)) return nullptr;
    // An index entry with another key was somewhere else, and the new one was not written yet.
    if (!current.is_null() && key_text(old, index_key_) != key_text(current, index_key_)) {
      return nullptr;
    }
    const auto item = api::dynamodb::parse_attribute_map(old, "Item");
    if (!item) return current;
    for (const auto* const condition : {&expressions_->key_condition, &expressions_->condition}) {
      if (*condition && !api::dynamodb::holds(**condition, *item)) return nullptr;
    }
    if (!expressions_->projection) return old;
    return api::dynamodb::to_json(api::dynamodb::project(*item, *expressions_->projection));
  }

  // False if the projection hides where in the index the item is.
  bool shows_place_of(const json::value& item) const {
    return index_key_.empty() || !key_text(item, index_key_).empty();
  }

  // Returns where the item belongs among those of a result, which have their keys.
  std::size_t place_among(const json::array& items, const json::value& item) const {
    const std::vector<std::string>& key = index_key_.empty() ? table_key_ : index_key_;
    std::size_t place = items.size();
    for (std::size_t i = 0; i < items.size(); ++i) {
      if (order_by(key.front(), items[i], item) != std::strong_ordering::equal) continue;
      const std::strong_ordering order = order_by(key.back(), items[i], item);
      if (is_backward_ ? std::is_lt(order) : std::is_gt(order)) return i;
      place = i + 1;
    }
    return place;
  }

 private:
  json::object in_index(json::object item) const {
    const json::value projection = object_in(index_, "Projection");
    if (index_.is_null() || text_in(projection, "ProjectionType") == "ALL") return item;
    json::object kept;
    for (const auto& attribute : item) {
      const std::string name(attribute.key());
      const json::array& included = array_in(projection, "NonKeyAttributes");
      if (std::ranges::count(table_key_, name) + std::ranges::count(index_key_, name) > 0 ||
          std::count(included.begin(), included.end(), json::value(name)) > 0) {
        kept[name] = attribute.value();
      }
    }
    return kept;
  }

  const json::value index_;  // Null: the read is of the table.
  const std::vector<std::string> index_key_;
  const std::vector<std::string> table_key_;
  const bool is_backward_;
  std::optional<api::dynamodb::RequestExpressions> expressions_;
};

ItemHistory::Schema ItemHistory::schema_of(const Call& call, const std::string& table) {
  if (const auto known = schemas_.find(table); known != schemas_.end()) return known->second;
  const api::HttpResponse reply = node_.ask(call, "DescribeTable", {{"TableName", table}});
  if (reply.status != 200) return {};
  const json::value description = object_in(object_of(reply.body), "Table");
  return schemas_[table] = {key_names_in(description), json::serialize(description)};
}

std::vector<ItemHistory::ItemName> ItemHistory::items_written_by(const Call& call) {
  std::vector<ItemName> names;
  for (const auto& [table, entry] : write_entries(call)) {
    const json::value item = object_in(entry, has_member(entry, "Key") ? "Key" : "Item");
    names.push_back({table, key_text(item, schema_of(call, table).key)});
  }
  return names;
}

void ItemHistory::remember_items_of(const Call& call) {
  for (ItemName& name : items_written_by(call)) {
    const api::HttpResponse reply = node_.ask(
        call, "GetItem",
        {{"TableName", name.table}, {"Key", object_of(name.key)}, {"ConsistentRead", true}});
    if (reply.status != 200) continue;
    const json::object item = object_in(object_of(reply.body), "Item");
    states_.push_back({std::move(name), clock_.now(), item.empty() ? "" : json::serialize(item)});
  }
  drop_old_states();
}

void ItemHistory::forget_table(const std::string& table) {
  schemas_.erase(table);
  std::erase_if(states_, [&](const State& state) { return state.name.table == table; });
}

void ItemHistory::drop_old_states() {
  while (!states_.empty() && (states_.size() > kStatesMax ||
                              clock_.now() - states_.front().replaced_at > kStatesKeptFor)) {
    states_.pop_front();
  }
}

void ItemHistory::add_changes(const Call& call, const std::string& table,
                              const json::value& request, json::array& items,
                              std::vector<Change>& changes) {
  const Schema schema = schema_of(call, table);
  const Read read(call, request, schema);
  if (!read.may_be_old() || schema.key.empty()) return;
  std::vector<std::string> asked;
  for (const json::value& key : array_in(request, "Keys"))
    asked.push_back(key_text(key, schema.key));
  if (call.is("GetItem")) asked.push_back(key_text(object_in(request, "Key"), schema.key));
  std::vector<std::string> shown;
  for (const json::value& item : items) {
    shown.push_back(call.is("GetItem") ? asked.back() : key_text(item, schema.key));
    if (shown.back().empty() || !read.shows_place_of(item)) return;
  }
  // An item that has left the range may belong to an earlier page, or to another segment.
  const bool is_whole_range = (call.is("Query") || call.is("Scan")) &&
                              !has_member(request, "ExclusiveStartKey") &&
                              !has_member(request, "Segment");
  for (auto state = states_.rbegin(); state != states_.rend(); ++state) {
    const std::string& key = state->name.key;
    auto position = static_cast<std::size_t>(std::ranges::find(shown, key) - shown.begin());
    const bool is_shown = position < shown.size();
    const bool is_covered = is_shown || is_whole_range || std::ranges::count(asked, key) > 0;
    if (state->name.table != table || !is_covered) continue;
    const json::value current = is_shown ? items[position] : json::value();
    json::value older = read.view(state->item, current);
    if (older == current) continue;
    if (!is_shown && is_whole_range) position = read.place_among(items, object_of(state->item));
    changes.push_back({&items, position, is_shown, std::move(older), key});
  }
}

bool ItemHistory::make_older(Exchange& exchange, json::object& result) {
  const Call& call = exchange.call;
  drop_old_states();
  if (states_.empty() || !exchange.may_meet(Fault::old_read)) return false;
  const json::value request = object_of(call.document);
  std::vector<Change> changes;
  json::array single;
  if (call.is("GetItem")) {
    if (result.contains("Item")) single.push_back(result["Item"]);
    add_changes(call, call.resource, request, single, changes);
  } else if (call.is("BatchGetItem") && object_in(result, "UnprocessedKeys").empty()) {
    for (auto& table : result["Responses"].as_object()) {
      add_changes(call, table_name(table.key_c_str()), request.at("RequestItems").at(table.key()),
                  table.value().as_array(), changes);
    }
  } else if ((call.is("Query") || call.is("Scan")) && result.contains("Items")) {
    add_changes(call, call.resource, request, result["Items"].as_array(), changes);
    // A replica with more or fewer items would have ended the page somewhere else.
    if (result.contains("LastEvaluatedKey")) {
      std::erase_if(changes,
                    [](const Change& each) { return !each.is_shown || each.older.is_null(); });
    }
  }
  auto dice = changes.empty() ? std::nullopt : exchange.draw(Fault::old_read);
  if (!dice) return false;
  const Change& change = changes[dice->roll(changes.size())];
  json::array& items = *change.items;
  CHECK(change.position <= items.size());
  if (change.is_shown) items.erase(items.begin() + change.position);
  if (!change.older.is_null()) items.insert(items.begin() + change.position, change.older);
  if (result.contains("Count")) {
    const auto count = static_cast<std::int64_t>(items.size());
    const json::value whole = result;
    result["ScannedCount"] =
        number_in(whole, "ScannedCount", 0) + count - number_in(whole, "Count", 0);
    result["Count"] = count;
  }
  if (call.is("GetItem") && single.empty()) result.erase("Item");
  if (!single.empty()) result["Item"] = single[0];
  exchange.strike(Fault::old_read, "the item " + change.key +
                                       (change.older.is_null() ? " is missing" : " is shown") +
                                       ", as it was before a recent write");
  return true;
}

}  // namespace keelson::aws_faults
