// Creates, changes, describes and deletes tables.
#include "scenarios/node/requests/dynamodb.h"

namespace keelson::scenarios::requests {

namespace {

constexpr Text kViews = "KEYS_ONLY|NEW_IMAGE|OLD_IMAGE|NEW_AND_OLD_IMAGES";
constexpr Text kProjections = "ALL|KEYS_ONLY|INCLUDE";

Index draw_global_index(Dice& dice) {
  return {entries_of(replaced(dice.one_of("n|s|b|n.s|s.n|s.b|s.k"), ".", "|")),
          dice.one_of(kProjections)};
}

std::string json_of_units(std::int64_t units, bool is_described) {
  return when(units > 0 || is_described,
              object({{"ReadCapacityUnits", decimal(units)},
                      {"WriteCapacityUnits", decimal(units)},
                      {"NumberOfDecreasesToday", when(is_described, "0")}}));
}

std::string json_of_definitions(const Table& table) {
  Fields types = table.key_types;
  for (const auto& [name, index] : table.indexes) {
    for (const std::string& key : index.keys) types[key] = type_of_key(table, key);
  }
  Texts all;
  for (const auto& [name, type] : types)
    all.push_back(object({{"AttributeName", quote(name)}, {"AttributeType", quote(type)}}));
  return array(all);
}

// With the table's ARN, these two describe. Without it, they define.
std::string json_of_index(const Table& table, const std::string& name, Text arn) {
  const Index& index = table.indexes.at(name);
  const bool is_global = name != kLocalIndex;
  Fields members;
  set(members,
      {{"IndexName", quote(name)},
       {"KeySchema", json_of_schema(index.keys)},
       {"ProvisionedThroughput", when(is_global, json_of_units(table.units, !arn.empty()))},
       {"Projection",
        object({{"ProjectionType", quote(index.projection)},
                {"NonKeyAttributes", when(index.projection == "INCLUDE", R"(["l"])")}})}});
  if (!arn.empty()) {
    set(members, {{"IndexArn", quote(concat({arn, "/index/", name}))},
                  {"IndexSizeBytes", kAnyJson},
                  {"ItemCount", kAnyJson},
                  {"IndexStatus", when(is_global, quote("ACTIVE"))},
                  {"WarmThroughput", when(is_global, kAnyJson)}});
  }
  return object_of(members);
}

Fields members_of(const Table& table, const std::string& name, Text arn) {
  Texts local;
  Texts global;
  for (const auto& [index, definition] : table.indexes)
    (index == kLocalIndex ? local : global).push_back(json_of_index(table, index, arn));
  Fields members;
  set(members, {{"TableName", quote(name)},
                {"KeySchema", json_of_schema(keys_of(table))},
                {"AttributeDefinitions", json_of_definitions(table)},
                {"ProvisionedThroughput", json_of_units(table.units, !arn.empty())},
                {"DeletionProtectionEnabled", boolean(table.is_protected)},
                {"LocalSecondaryIndexes", array_if_any(local)},
                {"GlobalSecondaryIndexes", array_if_any(global)}});
  return members;
}

std::string json_of_stream(Text view) {
  return object({{"StreamEnabled", boolean(!view.empty())}, {"StreamViewType", text_if_any(view)}});
}

Stream* open_stream_of(Account& account, const Table& table) {
  Stream* const stream = find(account.streams, table.stream);
  return stream != nullptr && stream->closed == INT64_MAX ? stream : nullptr;
}

void predict_description(Prediction& must, const std::string& name, Text status) {
  const Table& table = must.account.tables[name];
  const Stream* const stream = open_stream_of(must.account, table);
  const std::string warm =
      object({{"ReadUnitsPerSecond", decimal(table.units == 0 ? 12'000 : table.units)},
              {"WriteUnitsPerSecond", decimal(table.units == 0 ? 4000 : table.units)},
              {"Status", kAnyJson}});
  Fields members = members_of(table, name, kTableArn + name);
  set(members,
      {{"TableArn", quote(kTableArn + name)},
       {"TableId", kAnyJson},
       {"TableStatus", quote(status)},
       {"CreationDateTime", kAnyJson},
       {"ItemCount", kAnyJson},
       {"TableSizeBytes", kAnyJson},
       {"WarmThroughput", warm},
       {"BillingModeSummary", when(table.units == 0, kAnyJson)},
       {"LatestStreamArn", text_if_any(table.stream)},
       {"LatestStreamLabel", text_if_any(table.stream.substr(table.stream.rfind('/') + 1))},
       {"StreamSpecification", stream == nullptr ? "" : json_of_stream(stream->view)}});
  must.body = object({{status == "ACTIVE" ? "Table" : "TableDescription", object_of(members)}});
}

void begin_stream(Prediction& must, Table& table, const std::string& view) {
  table.stream = must.id("/TableDescription/LatestStreamArn");
  must.demand(!must.account.streams.contains(table.stream), "the stream should be new");
  must.account.streams[table.stream] = {
      .view = view, .keys = keys_of(table), .shards = table.shards, .records = {}};
}

std::string json_of_tags(const Fields& tags) {
  Texts all;
  for (const auto& [key, value] : tags)
    all.push_back(object({{"Key", quote(key)}, {"Value", quote(value)}}));
  return array_if_any(all);
}

void create_table(Client& client, const std::string& name) {
  Dice& dice = client.dice();
  Table table;
  set(table.key_types, {{"k", dice.one_of("S|S|N|B")}, {"r", dice.one_of("S|N|N|B|")}});
  if (table.key_types.contains("r") && dice.one_in(2))
    table.indexes[kLocalIndex] = {{"k", dice.one_of("s|n")}, dice.one_of(kProjections)};
  if (dice.one_in(2)) table.indexes[kGlobalIndex] = draw_global_index(dice);
  table.units = dice.number("0|5|5|750|751");
  table.shards = table.units > 0 && table.units <= 750 ? 1 : 8;
  table.is_protected = dice.one_in(8);
  if (dice.one_in(3)) table.tags = dice.tags();
  const std::string view = dice.maybe(2, kViews);
  Fields members = members_of(table, name, "");
  set(members, {{"BillingMode", when(table.units == 0, quote("PAY_PER_REQUEST"))},
                {"Tags", json_of_tags(table.tags)},
                {"StreamSpecification", when(!view.empty(), json_of_stream(view))}});
  client.write(dynamodb_request("CreateTable", object_of(members)), [&](Prediction& must) {
    // The reads that follow could not know which keys the table has.
    must.is_lost = !must.has_answer();
    if (!table.tags.empty()) must.refuse_unless_allowed("dynamodb:TagResource", kTableArn + name);
    if (must.refuse_unless_allowed("dynamodb:CreateTable", kTableArn + name)) return;
    if (must.refuse_if(!must.account.tables.emplace(name, table).second,
                       "400 ResourceInUseException"))
      return;
    must.account.tables[name].serial = ++must.account.last_serial;
    if (!view.empty()) begin_stream(must, must.account.tables[name], view);
    predict_description(must, name, "CREATING");
  });
}

void create_table_again(Client& client) {
  create_table(client, draw_table(client));
}

// Sends a request about one table. The model is called if that table is open to the caller.
bool ask_table(Client& client, Text action, const std::string& name, Members more,
               const std::function<void(Prediction&, Table&)>& model) {
  const bool needs_arn = action.ends_with("Resource");
  Fields members;
  set(members, more);
  members[needs_arn ? "ResourceArn" : "TableName"] =
      quote(when(needs_arn || client.dice().one_in(5), kTableArn) + name);
  const Model whole = [&](Prediction& must) {
    if (Table* const table = open_table(must, name, action)) model(must, *table);
  };
  const Request request = dynamodb_request(action, object_of(members));
  return action.starts_with("Describe") || action.starts_with("List")
             ? client.read(request, whole)
             : client.write(request, whole);
}

void describe_table(Client& client) {
  const std::string name = draw_table(client);
  ask_table(client, "DescribeTable", name, {},
            [&](Prediction& must, Table&) { predict_description(must, name, "ACTIVE"); });
}

void delete_table(Client& client) {
  const std::string name = draw_table(client);
  ask_table(client, "DeleteTable", name, {}, [&](Prediction& must, Table& table) {
    if (must.refuse_if(table.is_protected, kInvalid)) return;
    if (Stream* const stream = open_stream_of(must.account, table))
      stream->closed = must.account.now;
    predict_description(must, name, "DELETING");
    must.account.tables.erase(name);
  });
}

void update_table(Client& client) {
  Dice& dice = client.dice();
  const std::string name = draw_table(client);
  const std::string protects = dice.maybe(2, "true|false|false");
  const bool ends_provision = dice.one_in(4);
  const bool sets_stream = dice.one_in(2);
  const std::string view = dice.maybe(2, kViews);
  ask_table(client, "UpdateTable", name,
            {{"DeletionProtectionEnabled", protects},
             {"BillingMode", when(ends_provision, quote("PAY_PER_REQUEST"))},
             {"StreamSpecification", when(sets_stream, json_of_stream(view))}},
            [&](Prediction& must, Table& table) {
              Stream* const stream = open_stream_of(must.account, table);
              if (must.refuse_if(sets_stream ? view.empty() == (stream == nullptr)
                                             : protects.empty() && !ends_provision,
                                 kInvalid))
                return;
              if (sets_stream && stream != nullptr) stream->closed = must.account.now;
              if (sets_stream && stream == nullptr) begin_stream(must, table, view);
              if (!protects.empty()) table.is_protected = protects == "true";
              if (ends_provision) table.units = 0;
              predict_description(must, name, "UPDATING");
            });
}

void delete_index(Client& client, const std::string& name, const std::string& index) {
  const std::string updates = array({object({{"Delete", object({{"IndexName", quote(index)}})}})});
  ask_table(
      client, "UpdateTable", name, {{"GlobalSecondaryIndexUpdates", updates}},
      [&](Prediction& must, Table& table) {
        if (!must.refuse_if(index == kLocalIndex || table.indexes.erase(index) == 0, kNotFound))
          predict_description(must, name, "UPDATING");
      });
}

void add_index(Client& client) {
  const std::string name = draw_table(client);
  // Most tables have the index already, and would never need a backfill.
  if (client.do_jobs_lag() && client.dice().one_in(2)) delete_index(client, name, kGlobalIndex);
  const Table* const known = find(client.account().tables, name);
  if (known == nullptr) return;
  Table wanted = *known;
  wanted.indexes[kGlobalIndex] = draw_global_index(client.dice());
  const std::string updates =
      array({object({{"Create", json_of_index(wanted, kGlobalIndex, "")}})});
  client.hold_jobs();
  const bool is_added = ask_table(
      client, "UpdateTable", name,
      {{"GlobalSecondaryIndexUpdates", updates},
       {"AttributeDefinitions", json_of_definitions(wanted)}},
      [&](Prediction& must, Table& table) {
        if (must.refuse_if(table.indexes.contains(kGlobalIndex), kInvalid)) return;
        table = wanted;
        predict_description(must, name, "UPDATING");
        must.body = replaced(must.body, quote("ACTIVE"), R"("CREATING","Backfilling":true)");
      });
  if (!is_added) return;
  overtake_with_items(client, "requests: a write overtook a backfill", name);
  client.wait_for_jobs();
}

void drop_index(Client& client) {
  const std::string name = draw_table(client);
  delete_index(client, name, client.dice().one_in(4) ? kLocalIndex : kGlobalIndex);
}

void set_time_to_live(Client& client) {
  const std::string name = draw_table(client);
  const bool enables = !client.dice().one_in(3);
  const std::string attribute = enables || client.dice().one_in(2) ? kEnds : "other";
  const std::string setting =
      object({{"Enabled", boolean(enables)}, {"AttributeName", quote(attribute)}});
  client.hold_jobs();
  const bool is_set = ask_table(
      client, "UpdateTimeToLive", name, {{"TimeToLiveSpecification", setting}},
      [&](Prediction& must, Table& table) {
        if (must.refuse_if(table.expires_items == enables || attribute != kEnds, kInvalid)) return;
        table.expires_items = enables;
        must.body = object({{"TimeToLiveSpecification", setting}});
      });
  if (is_set) {
    expire_items(client);
    client.wait_for_jobs(3);
  }
  ask_table(client, "DescribeTimeToLive", name, {}, [](Prediction& must, Table& table) {
    const std::string description =
        object({{"TimeToLiveStatus", quote(table.expires_items ? "ENABLED" : "DISABLED")},
                {"AttributeName", when(table.expires_items, quote(kEnds))}});
    must.body = object({{"TimeToLiveDescription", description}});
  });
}

void tag_table(Client& client) {
  const std::string name = draw_table(client);
  const Fields tags = client.dice().tags();
  ask_table(client, tags.empty() ? "UntagResource" : "TagResource", name,
            {{"Tags", json_of_tags(tags)}, {"TagKeys", when(tags.empty(), R"(["pet"])")}},
            [&](Prediction&, Table& table) { change_tags(table.tags, tags); });
  ask_table(client, "ListTagsOfResource", name, {}, [](Prediction& must, Table& table) {
    must.body = object({{"Tags", either(json_of_tags(table.tags), "[]")}});
  });
}

void list_tables(Client& client) {
  const std::string start = client.dice().maybe(2, client.name("a"));
  const std::string limit = client.dice().maybe(2, "1");
  client.read(
      dynamodb_request("ListTables",
                       object({{"ExclusiveStartTableName", text_if_any(start)}, {"Limit", limit}})),
      [&](Prediction& must) {
        if (must.refuse_unless_allowed("dynamodb:ListTables", concat({kTableArn, "*"}))) return;
        Texts names;
        for (const auto& [name, table] : must.account.tables) {
          if (name > start) names.push_back(quote(name));
        }
        // A full page may say that more follows.
        const bool is_cut = !limit.empty() &&
                            names.size() > (must.chosen("/LastEvaluatedTableName").empty() ? 1 : 0);
        if (is_cut) names.resize(1);
        must.body = object(
            {{"TableNames", array(names)}, {"LastEvaluatedTableName", is_cut ? names[0] : ""}});
      });
}

constexpr Operation kTableOperations[] = {{create_table_again, 1},
                                          {describe_table, 2},
                                          {delete_table, 2},
                                          {update_table, 3},
                                          {add_index, 2, Operation::kStartsJob},
                                          {drop_index, 1},
                                          {set_time_to_live, 2, Operation::kStartsJob},
                                          {tag_table, 1},
                                          {list_tables, 1, Operation::kCalm}};

}  // namespace

std::string draw_table(Client& client) {
  std::string name = client.name(client.dice().one_in(5) ? "b" : "a");
  if (!client.account().tables.contains(name) && !client.dice().one_in(4))
    create_table(client, name);
  return name;
}

Operations table_operations() {
  return kTableOperations;
}

}  // namespace keelson::scenarios::requests
