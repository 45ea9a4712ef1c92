// The rules are those of AWS's documentation, docs/node/dynamodb.md and core/dynamodb/README.md.
#include "scenarios/node/requests/dynamodb.h"

namespace keelson::scenarios::requests {

namespace {

ItemName draw_item(Client& client, const std::string& name) {
  Dice& dice = client.dice();
  const Table* const table = find(client.account().tables, name);
  Value key{"M"};
  if (table != nullptr && !table->items.empty() && !dice.one_in(4)) {
    const auto known = std::next(table->items.begin(),
                                 static_cast<std::ptrdiff_t>(dice.below(table->items.size())));
    key = project(known->second, {{"k"}, {dice.one_in(3) ? "k" : "r"}});
  }
  for (const auto& [attribute, type] : table == nullptr ? Fields{{"k", "S"}} : table->key_types) {
    if (!key[attribute].exists()) key.put(attribute, draw_key_value(dice, type));
  }
  if (dice.one_in(40)) key.put("k", draw_key_value(dice, dice.one_of("S|N|B")));
  return {name, key};
}

bool is_past_its_end(const Value& item, std::int64_t now) {
  constexpr std::int64_t kFiveYears = kDay * 365 * 5;
  const std::int64_t age = now - item[kEnds].number / kUnit;
  return age >= 0 && age <= kFiveYears;
}

// Returns "" if there is none.
std::string table_with_expired_item(const Account& account) {
  for (const auto& [name, table] : account.tables) {
    for (const auto& [key, item] : table.items) {
      if (table.expires_items && is_past_its_end(item, account.now)) return name;
    }
  }
  return "";
}

}  // namespace

std::vector<ItemName> draw_items(Client& client, std::size_t count) {
  const Texts tables = {draw_table(client), draw_table(client)};
  std::vector<ItemName> names;
  for (std::size_t i = 0; i < count; ++i) {
    names.push_back(draw_item(client, tables[i % 2]));
    if (has_duplicates(names) && !client.dice().one_in(6)) names.pop_back();
  }
  return names;
}

Value draw_key_value(Dice& dice, Text type) {
  const Value value = draw_value(dice, type);
  return bytes_of(value) == 0 ? draw_key_value(dice, type) : value;
}

Dialect draw_dialect(Dice& dice) {
  return dice.one_in(4) ? Dialect::legacy : Dialect::expressions;
}

Term condition_of_key(const Value& key) {
  Term condition;
  for (const Value& part : key.parts)
    condition = both(condition, call("=", path_term(part.name), value_term(part)));
  return condition;
}

std::string draw_detail(Dice& dice) {
  return dice.maybe(3, "TOTAL|INDEXES|INDEXES");
}

Request dynamodb_request(Text action, Text body) {
  return {.service = Service::dynamodb, .action = std::string(action), .body = Bytes(body)};
}

Table* open_table(Prediction& must, const std::string& name, Text action, Text index) {
  const Question question{concat({"dynamodb:", action}),
                          concat({kTableArn, name, when(!index.empty(), "/index/"), index}),
                          must.facts};
  const bool is_denied = decide(must.account, must.caller, question, {}) != Decision::allowed;
  Table* const table = is_denied ? nullptr : find(must.account.tables, name);
  must.refuse_if(table == nullptr, is_denied ? "400 AccessDeniedException" : kNotFound);
  return table;
}

std::string type_of_key(const Table& table, Text attribute) {
  return either(get(table.key_types, attribute), attribute == "n"   ? "N"
                                                 : attribute == "b" ? "B"
                                                                    : "S");
}

bool fits(const Table& table, const Value& key) {
  return key["k"].type == get(table.key_types, "k") && key["r"].type == get(table.key_types, "r");
}

bool has_duplicates(const std::vector<ItemName>& names) {
  Fields distinct;
  for (const auto& [table, key] : names) distinct[table + json_of(key)];
  return distinct.size() < names.size();
}

Value find_item(const Account& account, const ItemName& name) {
  const Table* const table = find(account.tables, name.table);
  const Value* const item = table == nullptr ? nullptr : find(table->items, json_of(name.key));
  return item == nullptr ? Value() : *item;
}

Value entry_of(const Table& table, const Index& index, const Value& item) {
  std::vector<Texts> paths = {{"k"}, {"r"}};
  for (const std::string& key : index.keys) {
    if (item[key].type != type_of_key(table, key) || bytes_of(item[key]) == 0) return {};
    paths.push_back({key});
  }
  if (index.projection == "INCLUDE") paths.push_back({"l"});
  return index.projection == "ALL" ? item : project(item, paths);
}

bool store_item(Account& account, const ItemName& name, const Value& item, bool has_expired) {
  Table& table = account.tables[name.table];
  const std::string before = json_of_item(find_item(account, name));
  const std::string after = json_of_item(item);
  table.items[json_of(name.key)] = item;
  if (!item.exists()) table.items.erase(json_of(name.key));
  Stream* const stream = find(account.streams, table.stream);
  if (stream == nullptr || stream->closed != INT64_MAX || before == after) return false;
  const std::string change = object({{"ApproximateCreationDateTime", kAnyJson},
                                     {"Keys", json_of_item(name.key)},
                                     {"OldImage", when(is_like(stream->view, "*OLD*"), before)},
                                     {"NewImage", when(is_like(stream->view, "NEW*"), after)},
                                     {"SequenceNumber", quote("@")},
                                     {"SizeBytes", kAnyJson},
                                     {"StreamViewType", quote(stream->view)}});
  const std::string record =
      object({{"eventID", kAnyJson},
              {"eventName", quote(before.empty()  ? "INSERT"
                                  : after.empty() ? "REMOVE"
                                                  : "MODIFY")},
              {"eventVersion", quote("1.1")},
              {"eventSource", quote("aws:dynamodb")},
              {"awsRegion", quote("us-east-1")},
              {"dynamodb", change},
              {"userIdentity",
               when(has_expired, R"({"Type":"Service","PrincipalId":"dynamodb.amazonaws.com"})")}});
  stream->records.push_back({record, account.now});
  return true;
}

void forget_last_order(Stream& stream) {
  for (Record& record : std::span(stream.records).last(2)) record.has_known_place = false;
}

// Several writes are needed to meet one of the job's items.
void overtake_with_items(Client& client, const char* job, const std::string& table) {
  client.overtake_job(job, 10, [&](const Request& request) {
    return (is_like(request.action, "*Item*") || is_like(request.action, "*Execute*")) &&
           request.body.find(table) != Bytes::npos;
  });
}

void expire_items(Client& client) {
  Account& account = client.account();
  // At the job's own node, a write would wait for the job's turn at the item.
  if (const std::string due = table_with_expired_item(account); !due.empty() && client.nodes() > 1)
    overtake_with_items(client, "requests: a write overtook the expiry of items", due);
  for (auto& [name, table] : account.tables) {
    int records = 0;
    for (auto next = table.items.begin(); table.expires_items && next != table.items.end();) {
      const Value item = (next++)->second;
      if (!is_past_its_end(item, account.now)) continue;
      if (store_item(account, {name, project(item, {{"k"}, {"r"}})}, {}, true) && ++records > 1)
        forget_last_order(account.streams[table.stream]);
    }
  }
}

std::string json_of_schema(const Texts& keys) {
  Texts entries;
  for (const std::string& key : keys)
    entries.push_back(object(
        {{"AttributeName", quote(key)}, {"KeyType", quote(entries.empty() ? "HASH" : "RANGE")}}));
  return array(entries);
}

Texts keys_of(const Table& table) {
  return entries_of(table.key_types.contains("r") ? "k|r" : "k");
}

std::int64_t bytes_of_item(const Value& item) {
  std::int64_t bytes = 0;
  for (const Value& part : item.parts) bytes += std::ssize(part.name) + bytes_of(part);
  return bytes;
}

std::int64_t halves_to_read(std::int64_t bytes, bool is_consistent) {
  return (1 + (bytes - 1) / 4096) * (is_consistent ? 2 : 1);
}

Texts json_of_capacities(const std::map<std::string, HalfUnits>& tables, Text detail, Text kind) {
  const auto units = [&](std::int64_t halves) {
    const std::string number = text_of_number(halves * kUnit / (kind.empty() ? 2 : 1));
    Fields members;
    set(members, {{"CapacityUnits", number}, {concat({kind, "CapacityUnits"}), number}});
    return members;
  };
  Texts all;
  if (detail.empty()) return all;
  for (const auto& [name, parts] : tables) {
    std::int64_t total = 0;
    std::map<std::string, Fields> details = {{"Table", units(0)}};
    for (const auto& [index, halves] : parts) {
      total += halves;
      if (index.empty()) {
        details["Table"] = units(halves);
      } else {
        details[index == kLocalIndex ? "LocalSecondaryIndexes" : "GlobalSecondaryIndexes"][index] =
            object_of(units(halves));
      }
    }
    Fields members = units(total);
    members["TableName"] = quote(name);
    for (const auto& [member, content] : details)
      set(members, {{member, when(detail == "INDEXES", object_of(content))}});
    all.push_back(object_of(members));
  }
  return all;
}

}  // namespace keelson::scenarios::requests
