// Tested by tests/core/dynamodb/batches_test.cc.
#include "core/dynamodb/operations/batches.h"

#include <algorithm>
#include <boost/json.hpp>
#include <utility>

#include "core/dynamodb/expressions/evaluate.h"
#include "core/dynamodb/expressions/request_expressions.h"
#include "core/dynamodb/operations/items.h"
#include "core/dynamodb/store/capacity.h"
#include "core/dynamodb/store/item_reader.h"
#include "core/dynamodb/store/item_writer.h"
#include "core/dynamodb/store/table.h"
#include "core/dynamodb/values/attribute_json.h"
#include "core/runtime/knob.h"
#include "core/runtime/task_group.h"

namespace keelson::api::dynamodb {

namespace {

namespace json = boost::json;

constexpr std::size_t kItemsGotMax = 100;
constexpr std::size_t kItemsWrittenMax = 25;
constexpr std::size_t kAnswerBytesMax = 16 << 20;
// All of 400 KB, they still fit into one answer of the store.
constexpr Knob<std::size_t> kItemsReadAtOnce{"dynamodb.batches.items_read_at_once", 25, 2};

Outcome<Members> request_items(const Members& request) {
  TRY(const auto tables, request.object("RequestItems"));
  if (tables && !tables->json().empty()) return *tables;
  return broken_constraint(tables ? "{}" : "null", "RequestItems",
                           "Member must have length greater than or equal to 1");
}

json::array capacities_to_json(const std::map<std::string, Capacity>& by_table,
                               CapacityDetail detail) {
  json::array all;
  for (const auto& [table, capacity] : by_table) all.push_back(to_json(capacity, table, detail));
  return all;
}

// --- BatchGetItem ---

struct WantedKeys {
  std::string asked_as;  // The table's name or ARN, as the request has it.
  std::string table;
  const json::object* request = nullptr;  // Its KeysAndAttributes.
  std::vector<const json::value*> keys_json = {};
  std::vector<Item> keys = {};
  std::optional<std::vector<DocumentPath>> projection = {};
  bool is_consistent = false;
};

Outcome<WantedKeys> parse_wanted(std::string_view asked_as, const json::value& value) {
  TRY(const Members members, Members::of(value, "RequestItems." + std::string(asked_as)));
  WantedKeys wanted{.asked_as = std::string(asked_as), .table = {}, .request = &members.json()};
  TRY(wanted.table, parse_table_name(asked_as));
  const json::value* const keys = members.find("Keys");
  if (keys == nullptr || !keys->is_array() || keys->get_array().empty()) {
    return broken_constraint("[]", "requestItems." + wanted.asked_as + ".member.keys",
                             "Member must have length greater than or equal to 1");
  }
  for (const json::value& key : keys->get_array()) {
    TRY(Item parsed, parse_attribute_map(key, "Keys"));
    if (std::find(wanted.keys.begin(), wanted.keys.end(), parsed) != wanted.keys.end()) {
      return validation("Provided list of item keys contains duplicates");
    }
    wanted.keys_json.push_back(&key);
    wanted.keys.push_back(std::move(parsed));
  }
  TRY(RequestExpressions expressions, parse_expressions(members, {.has_projection = true}));
  wanted.projection = std::move(expressions.projection);
  TRY(wanted.is_consistent, members.flag("ConsistentRead"));
  return wanted;
}

// Reads tables one after the other, until the answer is full.
class BatchReader {
 public:
  BatchReader(const Context& context, Deadline deadline) : context_(context), deadline_(deadline) {}

  Outcome<void> read(const WantedKeys& wanted) {
    json::array found;
    std::size_t next = 0;
    while (next < wanted.keys.size() && bytes_ < kAnswerBytesMax) {
      std::vector<WantedItem> some;
      const std::size_t end = std::min(wanted.keys.size(), next + kItemsReadAtOnce());
      for (std::size_t i = next; i < end; ++i) some.push_back({wanted.table, wanted.keys[i]});
      TRY(const std::vector<FoundItem> items, read_items(context_, some, deadline_));
      for (const FoundItem& one : items) {
        const std::size_t size = size_of(one.item);
        if (bytes_ + size > kAnswerBytesMax) break;
        ++next;
        bytes_ += size;
        capacities[wanted.table].add(read_capacity(size, wanted.is_consistent));
        if (one.item.empty()) continue;
        found.push_back(wanted.projection ? to_json(project(one.item, *wanted.projection))
                                          : to_json(one.item));
      }
      if (next < end) break;
    }
    responses.emplace(wanted.asked_as, std::move(found));
    if (next < wanted.keys.size()) leave(wanted, next);
    return {};
  }

  json::object responses;
  json::object unprocessed;
  std::map<std::string, Capacity> capacities;

 private:
  // What is left of the request, so that it can be sent as it is.
  void leave(const WantedKeys& wanted, std::size_t next) {
    json::object rest = *wanted.request;
    json::array keys;
    for (std::size_t i = next; i < wanted.keys_json.size(); ++i) {
      keys.push_back(*wanted.keys_json[i]);
    }
    rest["Keys"] = std::move(keys);
    unprocessed.emplace(wanted.asked_as, std::move(rest));
  }

  const Context& context_;
  const Deadline deadline_;
  std::size_t bytes_ = 0;
};

// --- BatchWriteItem ---

// One write of a batch, and what came of it.
struct BatchWrite {
  std::string asked_as;  // The table's name or ARN, as the request has it.
  const json::value* request = nullptr;
  ItemAction action;
  std::optional<Refusal> refusal = {};
  Capacity capacity = {};
  json::value metrics = nullptr;
};

Outcome<ItemAction> parse_write(const std::string& table, const json::value& value) {
  TRY(const Members members, Members::of(value, "RequestItems." + table));
  TRY(const auto put, members.object("PutRequest"));
  TRY(const auto removal, members.object("DeleteRequest"));
  if (put.has_value() == removal.has_value()) {
    return validation(
        "Supplied AttributeValue has to be exactly one of PutRequest or "
        "DeleteRequest");
  }
  ItemAction action{
      .kind = put ? ItemAction::Kind::put : ItemAction::Kind::remove, .table = table, .item = {}};
  const std::string_view member = put ? "Item" : "Key";
  const json::value* const item = (put ? *put : *removal).find(member);
  if (item == nullptr) return broken_constraint("null", member, "Member must not be null");
  TRY(action.item, parse_attribute_map(*item, member));
  return action;
}

Outcome<std::vector<BatchWrite>> parse_writes(const Members& request) {
  TRY(const Members tables, request_items(request));
  std::vector<BatchWrite> writes;
  for (const auto& [name, value] : tables.json()) {
    const std::string asked_as(name);
    TRY(const std::string table, parse_table_name(asked_as));
    if (!value.is_array()) return serialization("RequestItems." + asked_as + " must be a list");
    if (value.get_array().empty()) {
      return broken_constraint("{" + asked_as + "=[]}", "RequestItems",
                               "Map value must satisfy constraint: [Member must have length less "
                               "than or equal to 25, Member must have length greater than or equal "
                               "to 1]");
    }
    for (const json::value& element : value.get_array()) {
      TRY(ItemAction action, parse_write(table, element));
      writes.push_back({asked_as, &element, std::move(action)});
    }
  }
  if (writes.size() <= kItemsWrittenMax) return writes;
  return validation("Too many items requested for the BatchWriteItem call");
}

void run_write(const Context& context, const Call& call, std::size_t number, bool counts_capacity,
               BatchWrite& write) {
  WriteRequest request{.actions = {write.action}, .needs_items = counts_capacity};
  if (!call.token.empty()) request.token = call.token + static_cast<char>(number);
  request.sending = call.sending;
  request.answer = [&](const std::vector<WrittenItem>& items) {
    const WrittenItem& item = items[0];
    if (counts_capacity) write.capacity = write_capacity(item.table, item.before, item.after);
    write.metrics = collection_metrics(item);
    return std::string("{}");
  };
  const auto outcome = write_items(context, request, call.deadline);
  if (!outcome) {
    write.refusal = outcome.error();
  } else if (!outcome->reasons.empty()) {
    write.refusal = outcome->reasons[0];
  }
}

// Appends to the list under that name, which is made if there is none.
void append(json::object& lists, const std::string& name, json::value element) {
  json::value& list = lists[name];
  if (list.is_null()) list.emplace_array();
  list.get_array().push_back(std::move(element));
}

}  // namespace

Answer batch_get_item(const Context& context, const Call& call) {
  TRY(const Members tables, request_items(call.request));
  TRY(const CapacityDetail detail, parse_capacity_detail(call.request));
  std::vector<WantedKeys> wanted;
  std::size_t count = 0;
  for (const auto& [name, value] : tables.json()) {
    TRY(WantedKeys of_table, parse_wanted({name.data(), name.size()}, value));
    count += of_table.keys.size();
    wanted.push_back(std::move(of_table));
  }
  if (count > kItemsGotMax) {
    return validation("Too many items requested for the BatchGetItem call");
  }
  BatchReader reader(context, call.deadline);
  for (const WantedKeys& of_table : wanted) TRY(reader.read(of_table));
  json::object answer{{"Responses", std::move(reader.responses)},
                      {"UnprocessedKeys", std::move(reader.unprocessed)}};
  if (detail != CapacityDetail::none) {
    answer["ConsumedCapacity"] = capacities_to_json(reader.capacities, detail);
  }
  return json::serialize(answer);
}

Answer batch_write_item(const Context& context, const Call& call) {
  TRY(const CapacityDetail detail, parse_capacity_detail(call.request));
  TRY(const std::string wants_metrics,
      call.request.choice("ReturnItemCollectionMetrics", {"SIZE", "NONE"}, "NONE"));
  TRY(std::vector<BatchWrite> writes, parse_writes(call.request));
  std::vector<ItemAction> actions;
  for (const BatchWrite& write : writes) actions.push_back(write.action);
  TRY(check_actions(context, actions, call.deadline));

  TaskGroup writers(context.scheduler);
  for (std::size_t i = 0; i < writes.size(); ++i) {
    writers.spawn("dynamodb batch", [&, i] {
      run_write(context, call, i, detail != CapacityDetail::none, writes[i]);
    });
  }
  if (!writers.join(call.deadline)) return internal_error("Some of the items may not be written");

  json::object unprocessed, metrics;
  std::map<std::string, Capacity> capacities;
  for (BatchWrite& write : writes) {
    if (write.refusal && write.refusal->type != ErrorType::throttling) return *write.refusal;
    if (write.refusal) {
      append(unprocessed, write.asked_as, *write.request);
      continue;
    }
    capacities[write.action.table].add(write.capacity);
    if (!write.metrics.is_null()) append(metrics, write.asked_as, std::move(write.metrics));
  }
  json::object answer{{"UnprocessedItems", std::move(unprocessed)}};
  if (detail != CapacityDetail::none) {
    answer["ConsumedCapacity"] = capacities_to_json(capacities, detail);
  }
  if (wants_metrics == "SIZE" && !metrics.empty()) {
    answer["ItemCollectionMetrics"] = std::move(metrics);
  }
  return json::serialize(answer);
}

}  // namespace keelson::api::dynamodb
