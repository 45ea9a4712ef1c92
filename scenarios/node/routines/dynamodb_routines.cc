#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <map>
#include <set>

#include "core/dynamodb/store/table_keys.h"
#include "scenarios/node/oracles/stored_rows.h"
#include "scenarios/node/routines/routine.h"

namespace keelson::scenarios {

namespace {

// Every table has the key "k". Its index has the key "v", so each write moves an item's entry.
class DynamoDbRoutine : public Routine {
 protected:
  using Routine::Routine;
  using Items = std::set<std::pair<std::string, std::string>>;

  static constexpr const char* kIndex =
      R"({"IndexName":"by_value","KeySchema":[{"AttributeName":"v","KeyType":"HASH"}],)"
      R"("Projection":{"ProjectionType":"ALL"}})";
  static constexpr const char* kIndexKey = R"({"AttributeName":"v","AttributeType":"S"})";

  JsonReply ask(std::string_view operation, const std::string& table,
                const std::string& members = {}) {
    return dynamodb(operation, fmt::format(R"({{"TableName":"{}"{}{}}})", table,
                                           members.empty() ? "" : ",", members));
  }

  // `more` continues the list of attributes, and closes it.
  bool create_table(const std::string& table, const std::string& more = "]") {
    const std::string members =
        R"("BillingMode":"PAY_PER_REQUEST","KeySchema":[{"AttributeName":"k","KeyType":"HASH"}],)"
        R"("AttributeDefinitions":[{"AttributeName":"k","AttributeType":"S"})" +
        more;
    return await("no table was created", [&] {
      const JsonReply reply = ask("CreateTable", table, members);
      return reply.is_done() || reply.error == "ResourceInUseException";
    });
  }

  std::optional<Items> scan(const std::string& table, const std::string& members) {
    const JsonReply reply = ask("Scan", table, members);
    if (!reply.is_done()) return std::nullopt;
    Items items;
    for (const std::string& item : reply.elements("/Items")) {
      items.emplace(reply.text(item + "/k/S"), reply.text(item + "/v/S"));
    }
    return items;
  }
  std::optional<Items> scan(const std::string& table) {
    return scan(table, R"("ConsistentRead":true)");
  }

  bool compare_index(const std::string& table) {
    const auto agree = [&] {
      const auto items = scan(table);
      const auto entries = items ? scan(table, R"("IndexName":"by_value")") : std::nullopt;
      if (!entries) return false;
      note_detail(fmt::format("{} has {}, and its index {}", table, *items, *entries));
      return items == entries;
    };
    return await("an index did not agree with its table", agree);
  }
};

// Writes items alone and in pairs, and changes the table's settings, whose marks all items check.
class ItemRoutine : public DynamoDbRoutine {
 public:
  explicit ItemRoutine(const RoutineGround& ground)
      : DynamoDbRoutine(ground, "stock", std::chrono::milliseconds(40)) {}

 private:
  static constexpr std::size_t kSingles = 10;
  static constexpr std::size_t kPairs = 2;  // Their items follow the singles.
  static constexpr std::size_t kItems = kSingles + 2 * kPairs;

  static std::string key_of(std::size_t item) { return fmt::format(R"("k":{{"S":"{}"}})", item); }
  static std::string item_of(std::size_t item, const std::string& value) {
    return fmt::format(R"("Item":{{{},"v":{{"S":"{}"}}}})", key_of(item), value);
  }

  bool set_up() override {
    const std::string more = fmt::format(
        R"(,{}],"GlobalSecondaryIndexes":[{}],)"
        R"("StreamSpecification":{{"StreamEnabled":true,"StreamViewType":"NEW_IMAGE"}})",
        kIndexKey, kIndex);
    whole_pairs_.clear();
    if (!create_table("stock", more)) return false;
    records_.excuse([this](TimeSpan write) { return ground_.loss.may_undo({}, write, now()); });
    return !is_set_up() || read_all();  // New writes would hide what a loss has damaged.
  }

  void round() override {
    const std::size_t draw = choose(12);
    if (draw < 4) {
      const std::size_t item = choose(kSingles);
      const std::string value = fmt::format("v{}", next_number());
      note_write(item, value, ask("PutItem", "stock", item_of(item, value)));
    } else if (draw == 4) {
      const std::size_t item = choose(kSingles);
      note_write(item, "", ask("DeleteItem", "stock", R"("Key":{)" + key_of(item) + "}"));
    } else if (draw < 7) {
      read(choose(kItems));
    } else if (draw < 9) {
      write_pair(kSingles + 2 * choose(kPairs));
    } else if (draw == 9) {
      read_pair(kSingles + 2 * choose(kPairs));
    } else {
      dynamodb(
          "TagResource",
          fmt::format(R"({{"ResourceArn":"arn:aws:dynamodb:us-east-1:000000000000:table/stock",)"
                      R"("Tags":[{{"Key":"n","Value":"{}"}}]}})",
                      next_number()));
    }
  }

  void note_write(std::size_t item, const std::string& value, const JsonReply& reply) {
    RegisterHistory& history = items_[item];
    history.end_write(history.begin_write(value, reply.span.begin), reply.outcome, now());
    if (value.empty()) return;
    if (reply.is_done()) last_put_at_[item] = reply.span.begin;
    records_.note_send(fmt::format("{}={}", item, value), reply.outcome, reply.span);
  }

  bool read(std::size_t item) {
    const JsonReply reply =
        ask("GetItem", "stock", R"("ConsistentRead":true,"Key":{)" + key_of(item) + "}");
    if (reply.is_done()) items_[item].note_read(reply.text("/Item/v/S"), reply.span);
    return reply.is_done();
  }

  void write_pair(std::size_t first) {
    const std::string value = fmt::format("v{}", next_number());
    const JsonReply reply =
        dynamodb("TransactWriteItems",
                 fmt::format(R"({{"TransactItems":[{{"Put":{{"TableName":"stock",{}}}}},)"
                             R"({{"Put":{{"TableName":"stock",{}}}}}]}})",
                             item_of(first, value), item_of(first + 1, value)));
    note_write(first, value, reply);
    note_write(first + 1, value, reply);
    if (reply.is_done() && is_undisturbed()) whole_pairs_.insert(first);
  }

  void read_pair(std::size_t first) {
    const JsonReply reply =
        dynamodb("TransactGetItems",
                 fmt::format(R"({{"TransactItems":[{{"Get":{{"TableName":"stock","Key":{{{}}}}}}},)"
                             R"({{"Get":{{"TableName":"stock","Key":{{{}}}}}}}]}})",
                             key_of(first), key_of(first + 1)));
    if (!reply.is_done()) return;
    const std::string left = reply.text("/Responses/0/Item/v/S");
    const std::string right = reply.text("/Responses/1/Item/v/S");
    items_[first].note_read(left, reply.span);
    items_[first + 1].note_read(right, reply.span);
    if (!is_undisturbed() || !whole_pairs_.contains(first)) return;
    ground_.report.reached("all protocols: a transaction was read whole");
    if (left == right) return;
    fail("transaction", fmt::format("two items that change together have {} and {}", left, right));
  }

  bool read_all() {
    for (std::size_t item = 0; item < kItems; ++item) {
      if (!await("an item was not read", [&] { return read(item); })) return false;
      const auto wrong = items_[item].check(ground_.loss.among({}));
      if (wrong) fail("item", fmt::format("item {}: {}", item, *wrong));
    }
    return compare_index("stock");
  }

  bool audit() override {
    if (!read_all() ||
        !await("a stream did not agree with its table", [this] { return stream_agrees(); })) {
      return false;
    }
    ground_.report.reached("all protocols: an index and a stream agreed with their table");
    const auto surplus = records_.surplus();
    if (surplus) fail("stream", "the stream's record " + *surplus);
    return !surplus;
  }

  // Every write has its record, and each item is as its last record says.
  bool stream_agrees() {
    const JsonReply table = ask("DescribeTable", "stock");
    const std::string arn = table.text("/Table/LatestStreamArn");
    const JsonReply stream = ask_streams("DescribeStream", R"("StreamArn":")" + arn + '"');
    std::map<std::string, std::string> last;
    const std::vector<std::string> shards = stream.elements("/StreamDescription/Shards");
    for (const std::string& shard : shards) {
      if (!read_shard(arn, stream.text(shard + "/ShardId"), last)) return false;
    }
    auto items = stream.is_done() ? scan("stock") : std::nullopt;
    if (!items) return false;
    // A stream keeps its records for a day.
    if (ground_.do_days_pass)
      std::erase_if(*items, [&](const auto& item) { return !last.contains(item.first); });
    std::erase_if(last, [](const auto& item) { return item.second.empty(); });
    for (std::size_t item = 0; item < kItems && !shards.empty(); ++item) {
      if (!may_be_torn(item, table.text("/Table/TableId"), shards.size())) continue;
      const std::string key = std::to_string(item);
      last.erase(key);
      std::erase_if(*items, [&](const auto& each) { return each.first == key; });
    }
    const auto missing = ground_.do_days_pass ? std::nullopt : records_.missing();
    note_detail(missing ? "it lacks the write " + *missing
                        : fmt::format("the table has {}, and the stream {}", *items, last));
    return !missing && *items == Items(last.begin(), last.end());
  }

  // A split can part an item from its records, and a loss may then take either alone. Only a put is
  // sure to make them agree again, because the deletion of an absent item has no record.
  bool may_be_torn(std::size_t item, std::string table_id, std::size_t partitions) {
    api::dynamodb::Table table;
    table.partitions = static_cast<std::uint32_t>(partitions);
    std::erase(table_id, '-');
    for (std::size_t i = 0; i < table_id.size(); i += 2) {
      table.id += static_cast<char>(std::stoi(table_id.substr(i, 2), nullptr, 16));
    }
    const api::dynamodb::RowSpace rows{table};
    const auto key = api::dynamodb::AttributeValue::string(std::to_string(item));
    const std::uint32_t partition = rows.partition_of(rows.place_of(key));
    const kv::KeyRange keys{rows.prefix_of(key),
                            api::dynamodb::PartitionKeys::of(table, partition).streams().to};
    const TimeSpan since_put{last_put_at_[item], now()};
    return ground_.loss.is_cut(keys) && ground_.loss.may_undo(keys, since_put, now());
  }

  bool read_shard(const std::string& arn, const std::string& shard,
                  std::map<std::string, std::string>& last) {
    const JsonReply opened = ask_streams(
        "GetShardIterator",
        fmt::format(R"("StreamArn":"{}","ShardId":"{}","ShardIteratorType":"TRIM_HORIZON")", arn,
                    shard));
    const JsonReply page =
        ask_streams("GetRecords", R"("ShardIterator":")" + opened.text("/ShardIterator") + '"');
    for (const std::string& record : page.elements("/Records")) {
      const std::string key = page.text(record + "/dynamodb/Keys/k/S");
      const std::string& value = last[key] = page.text(record + "/dynamodb/NewImage/v/S");
      if (value.empty()) continue;
      records_.note_message(key + "=" + value, page.text(record + "/dynamodb/SequenceNumber"));
    }
    return page.is_done();
  }

  JsonReply ask_streams(const std::string& operation, const std::string& members) {
    return dynamodb("DynamoDBStreams_20120810." + operation, "{" + members + "}");
  }

  std::map<std::size_t, RegisterHistory> items_;
  std::map<std::size_t, sim::TrueTime> last_put_at_;  // Only acknowledged puts count.
  DeliveryLedger records_;
  std::set<std::size_t> whole_pairs_;  // These were written since the last loss.
};

// Each round creates a table, lets an item expire, adds an index, and deletes the table.
class TableRoutine : public DynamoDbRoutine {
 public:
  explicit TableRoutine(const RoutineGround& ground)
      : DynamoDbRoutine(ground, "tables", std::chrono::milliseconds(200)) {}

 private:
  bool set_up() override { return true; }

  void round() override {
    const std::string table = fmt::format("brief-{}", next_number());
    const Items lasting{{"a", std::string(kGarbage)}, {"b", std::string(kGarbage)}};
    if (create_table(table) && await("no items were put", [&] { return fill(table); }) &&
        await("no time to live was set", [&] { return has_time_to_live(table); }) &&
        await("an index was not filled", [&] { return has_index(table); }) &&
        await("not exactly the due items expired", [&] { return scan(table) == lasting; }) &&
        compare_index(table) && delete_table(table)) {
      ground_.report.reached("all protocols: an item expired, and an index was filled");
    }
  }

  bool fill(const std::string& table) {
    const std::int64_t lasting_s = ground_.do_days_pass ? 2000 * 86'400 : 3600;
    std::vector<std::string> puts;
    for (const char key : {'a', 'b', 'c', 'd'}) {
      puts.push_back(fmt::format(R"({{"Put":{{"TableName":"{}","Item":{{"k":{{"S":"{}"}},)"
                                 R"("v":{{"S":"{}"}},"ends":{{"N":"{}"}}}}}}}})",
                                 table, key, kGarbage, wall_s() + (key < 'c' ? lasting_s : -3600)));
    }
    return dynamodb("TransactWriteItems",
                    fmt::format(R"({{"TransactItems":[{}]}})", fmt::join(puts, ",")))
        .is_done();
  }

  bool has_time_to_live(const std::string& table) {
    return ask("UpdateTimeToLive", table,
               R"("TimeToLiveSpecification":{"AttributeName":"ends","Enabled":true})")
               .is_done() ||
           ask("DescribeTimeToLive", table).text("/TimeToLiveDescription/TimeToLiveStatus") ==
               "ENABLED";
  }

  bool has_index(const std::string& table) {
    const JsonReply reply = ask("DescribeTable", table);
    const std::string status = reply.text("/Table/GlobalSecondaryIndexes/0/IndexStatus");
    if (reply.is_done() && status.empty()) {
      ask("UpdateTable", table,
          fmt::format(
              R"("AttributeDefinitions":[{}],"GlobalSecondaryIndexUpdates":[{{"Create":{}}}])",
              kIndexKey, kIndex));
    }
    return status == "ACTIVE";
  }

  bool delete_table(const std::string& table) {
    return await("a table was not deleted", [&] {
      const JsonReply reply = ask("DeleteTable", table);
      return reply.is_done() || reply.error == "ResourceNotFoundException";
    });
  }

  // A loss has left tables behind, at any step of their round.
  bool audit() override {
    JsonReply list;
    const auto is_listed = [&] { return (list = dynamodb("ListTables", "{}")).is_done(); };
    if (!await("no tables were listed", is_listed)) return false;
    return std::ranges::all_of(list.elements("/TableNames"), [&](const std::string& element) {
      const std::string table = list.text(element);
      return !table.starts_with("brief-") ||
             (await("an index was not filled", [&] { return has_index(table); }) &&
              compare_index(table) && delete_table(table));
    });
  }
};

}  // namespace

std::unique_ptr<Routine> item_routine(const RoutineGround& ground) {
  return std::make_unique<ItemRoutine>(ground);
}

std::unique_ptr<Routine> table_routine(const RoutineGround& ground) {
  return std::make_unique<TableRoutine>(ground);
}

}  // namespace keelson::scenarios
