// All items are in one partition. The attribute v is different in each write, and tells the key.
// Tested by tests/scenarios/aws/test_referee.py.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <boost/json.hpp>
#include <string>

#include "core/base/number.h"
#include "scenarios/aws/referee/client.h"
#include "scenarios/aws/referee/models.h"
#include "scenarios/aws/referee/register.h"

namespace keelson::scenarios::referee {

namespace {

// TableStatus: what DynamoDB may answer while the referee's table is created, changed or deleted.

constexpr const char* kOnTable = R"("TableName":"things")";

// Its methods suspend.
class TableStatus {
 public:
  // Creates the table. `client` outlives this object.
  explicit TableStatus(Client& client) : client_(client) { create(); }

  // Sends a request for items. If the table is not ready for it, the answer counts as refused.
  Answer use(std::string_view operation, const std::string& members);
  void describe();
  void update();
  // Returns false if the table is still there. Otherwise, call create().
  bool remove();
  void create();

 private:
  void begin(std::string status);
  bool may_be(std::string_view status) const;
  bool is_in_use(const Answer& answer);

  Client& client_;
  std::string status_;  // The table may still have this one. Empty: it has settled.
  Instant settled_by_ = {};
  bool exists_ = false;
};

constexpr const char* kTableDefinition = R"("TableName":"things", "BillingMode":"PAY_PER_REQUEST",
  "AttributeDefinitions":[{"AttributeName":"p","AttributeType":"S"},
    {"AttributeName":"s","AttributeType":"N"}, {"AttributeName":"v","AttributeType":"N"}],
  "KeySchema":[{"AttributeName":"p","KeyType":"HASH"}, {"AttributeName":"s","KeyType":"RANGE"}],
  "GlobalSecondaryIndexes":[{"IndexName":"by_v", "Projection":{"ProjectionType":"ALL"}, "KeySchema":
    [{"AttributeName":"p","KeyType":"HASH"}, {"AttributeName":"v","KeyType":"RANGE"}]}])";

Answer TableStatus::use(std::string_view operation, const std::string& members) {
  Answer answer = client_.dynamodb(operation, members);
  if (client_.allow(answer.says("ResourceNotFound"), "a new table cannot be used yet")) {
    client_.require(may_be("CREATING"), "a table that was active stays usable");
    answer.kind = Answer::Kind::refused;
  }
  if (answer.is_ok() && status_ == "CREATING") status_.clear();
  return answer;
}

void TableStatus::describe() {
  const Answer answer = client_.dynamodb("DescribeTable", kOnTable);
  if (!answer.is_definite()) return;
  const auto shows = [&](const char* status) {
    return answer.says(fmt::format(R"("TableStatus":"{}")", status));
  };
  const bool is_missing = answer.says("ResourceNotFound");
  if (exists_ ? shows("ACTIVE") : is_missing) return status_.clear();
  const bool is_allowed =
      client_.allow(is_missing && may_be("CREATING"), "a new table is not described yet") ||
      client_.allow(shows("CREATING") && may_be("CREATING"), "a table is CREATING") ||
      client_.allow(shows("UPDATING") && may_be("UPDATING"), "a table is UPDATING") ||
      client_.allow(shows("DELETING") && may_be("DELETING"), "a table is DELETING");
  client_.require(is_allowed, "a table's status settles, and does not go back");
}

void TableStatus::update() {
  const Answer answer = client_.dynamodb(
      "UpdateTable", fmt::format(R"({},"DeletionProtectionEnabled":false)", kOnTable));
  if (!is_in_use(answer) && client_.succeeded(answer)) begin("UPDATING");
  describe();
}

bool TableStatus::remove() {
  const Answer answer = client_.dynamodb("DeleteTable", kOnTable);
  if (is_in_use(answer) || answer.kind == Answer::Kind::refused) return false;
  if (!client_.succeeded(answer)) {
    client_.sleep(kLateWithin);
    client_.use_true_address();
    client_.dynamodb("DeleteTable", kOnTable);
  }
  exists_ = false;
  begin("DELETING");
  describe();
  return true;
}

void TableStatus::create() {
  const Answer answer = client_.dynamodb("CreateTable", kTableDefinition);
  if (is_in_use(answer) || !client_.succeeded(answer)) {
    if (answer.kind == Answer::Kind::unknown) client_.sleep(kLateWithin);
    client_.use_true_address();
    client_.dynamodb("CreateTable", kTableDefinition);
  }
  exists_ = true;
  begin("CREATING");
  if (client_.roll(2) == 1) describe();
}

void TableStatus::begin(std::string status) {
  status_ = client_.has_faults() ? std::move(status) : "";
  settled_by_ = client_.now() + kSettledWithin;
}

bool TableStatus::may_be(std::string_view status) const {
  return !status.empty() && status_ == status && client_.step_began() < settled_by_;
}

bool TableStatus::is_in_use(const Answer& answer) {
  if (!client_.allow(answer.says("ResourceInUse"), "a table is in use")) return false;
  client_.require(may_be(status_), "only a table that changes is in use");
  return true;
}

}  // namespace

namespace json = boost::json;

namespace {

// The sort keys in their order. DynamoDB answers with the first spelling of each.
constexpr const char* kSortKeys[][3] = {{"-1", "-1.0", "-10e-1"},
                                        {"2.5", "2.50", "25E-1"},
                                        {"10", "1e1", "10.00"},
                                        {"20", "2e1", "20.0"}};
constexpr int kItems = std::size(kSortKeys);

int value_in(const json::value& item) {
  return parse_number<int>(item.at("v").at("N").as_string().c_str()).value_or(0);
}

int key_in(const json::value& item) {
  const auto is_it = [&](const auto& spellings) { return item.at("s").at("N") == spellings[0]; };
  return static_cast<int>(std::ranges::find_if(kSortKeys, is_it) - kSortKeys);
}

bool is_marked(int value) {
  return value / kItems % 3 != 0;
}

// A query or a scan.
struct RangeRead {
  bool is_scan = false;
  bool is_on_index = false;
  bool is_consistent = false;
  bool is_backward = false;
  bool is_filtered = false;
  bool hides_keys = false;
  int limit = 0;  // 0: none.

  // Places grow in the order of reading.
  int place_of(int value) const {
    return (is_on_index ? value : value % kItems) * (is_backward ? -1 : 1);
  }
  bool shows(int value) const {
    return value != Register::kAbsent && (!is_filtered || is_marked(value));
  }

  std::string members() const {
    std::string text = fmt::format(R"({},"ConsistentRead":{})", kOnTable, is_consistent);
    if (!is_scan) {
      text +=
          fmt::format(R"(,"ScanIndexForward":{},"KeyConditionExpression":"p = :p")", !is_backward);
      text += R"(,"ExpressionAttributeValues":{":p":{"S":"x"}})";
    }
    if (is_on_index) text += R"(,"IndexName":"by_v")";
    if (is_filtered) text += R"x(,"FilterExpression":"attribute_exists(mark)")x";
    if (hides_keys) text += R"(,"ProjectionExpression":"#v","ExpressionAttributeNames":{"#v":"v"})";
    return limit == 0 ? text : fmt::format(R"({},"Limit":{})", text, limit);
  }
};

class TableModel final : public Model {
 public:
  explicit TableModel(Client& client)
      : client_(client), table_(client), items_(kItems, Register(client)) {}

  void step() override {
    const int key = client_.roll(kItems);
    const int kind = client_.roll(32);
    if (kind < 4) return get(key, kind < 2);
    if (kind < 9) return put(key);
    if (kind < 10) return write(key, Register::kAbsent, table_.use("DeleteItem", on_key(key)));
    if (kind < 12) return write_batch(key);
    if (kind < 13) return delete_by_statements(key);
    if (kind < 15) return transact(key);
    if (kind < 16) return get_in_transaction(key);
    if (kind < 18) return get_batch();
    if (kind < 25) return read_range();
    if (kind < 26) return count();
    if (kind < 28) return select(key, kind == 26);
    if (kind < 29) return table_.describe();
    if (kind < 30) return table_.update();
    if (!table_.remove()) return;
    for (Register& item : items_) item.reset();
    table_.create();
  }

  void finish() override {
    for (int key = 0; key < kItems; ++key) get(key, true);
  }

 private:
  std::string key_members(int key) {
    return fmt::format(R"("p":{{"S":"x"}},"s":{{"N":"{}"}})", kSortKeys[key][client_.roll(3)]);
  }
  std::string on_key(int key) {
    return fmt::format(R"({},"Key":{{{}}})", kOnTable, key_members(key));
  }
  int new_value(int key) { return client_.new_number() * kItems + key; }
  std::string item_member(int value) {
    return fmt::format(R"("Item":{{{},"v":{{"N":"{}"}}{}}})", key_members(value % kItems), value,
                       is_marked(value) ? R"(,"mark":{"BOOL":true})" : "");
  }
  std::string statement_on(const char* verb, int key) {
    return fmt::format(R"({{"Statement":"{} FROM things WHERE p = 'x' AND s = ?",)"
                       R"("Parameters":[{{"N":"{}"}}]}})",
                       verb, kSortKeys[key][client_.roll(3)]);
  }

  bool conflicts(int key, const Answer& answer) {
    const bool has_conflict =
        client_.allow(answer.says("TransactionConflictException"), "a write meets a transaction") ||
        client_.allow(answer.says("TransactionConflict"), "a conflict cancels a transaction") ||
        client_.allow(answer.says("TransactionInProgress"), "a token is still in use");
    client_.require(!has_conflict || items_[key].has_write_under_way(),
                    "a conflict needs another write");
    return has_conflict;
  }

  void write(int key, int value, const Answer& answer) {
    if (conflicts(key, answer)) return;
    client_.succeeded(answer);
    items_[key].write(value, answer);
  }

  void put(int key) {
    const int value = new_value(key);
    write(key, value, table_.use("PutItem", fmt::format("{},{}", kOnTable, item_member(value))));
  }

  void transact(int key) {
    const int value = new_value(key);
    const std::string members =
        fmt::format(R"("ClientRequestToken":"{}{}","TransactItems":[{{"Put":{{{},{}}}}}])",
                    client_.region(), value, kOnTable, item_member(value));
    const Answer first = table_.use("TransactWriteItems", members);
    write(key, value, first);
    if (first.is_definite()) return;
    if (client_.roll(2) == 1) return put(key);
    write(key, value, table_.use("TransactWriteItems", members));
  }

  void write_batch(int first) {
    std::vector<int> values;
    std::vector<std::string> entries;
    for (int key = first; key < kItems; ++key) {
      values.push_back(new_value(key));
      entries.push_back(fmt::format(R"({{"PutRequest":{{{}}}}})", item_member(values.back())));
    }
    const Answer answer =
        table_.use("BatchWriteItem",
                   fmt::format(R"("RequestItems":{{"things":[{}]}})", fmt::join(entries, ",")));
    std::erase_if(values, [&](int value) {
      return client_.allow(answer.says(fmt::format(R"("v":{{"N":"{}"}})", value)),
                           "BatchWriteItem leaves an item");
    });
    client_.require(!values.empty(), "a batch of DynamoDB does at least one entry");
    for (const int value : values) write(value % kItems, value, answer);
  }

  void delete_by_statements(int first) {
    std::vector<std::string> entries;
    for (int key = first; key < kItems; ++key) entries.push_back(statement_on("DELETE", key));
    const Answer answer = table_.use("BatchExecuteStatement",
                                     fmt::format(R"("Statements":[{}])", fmt::join(entries, ",")));
    for (int key = first; key < kItems; ++key) {
      const bool has_failed =
          answer.is_ok() &&
          json::parse(answer.body).at("Responses").at(key - first).as_object().contains("Error");
      if (!client_.allow(has_failed, "a statement of a batch fails"))
        write(key, Register::kAbsent, answer);
    }
  }

  // Checks the member Item of `owner`. Returns true if it is old.
  bool read_item(int key, const json::value& owner, bool is_consistent) {
    const int shown =
        owner.as_object().contains("Item") ? value_in(owner.at("Item")) : Register::kAbsent;
    return items_[key].read([&](int value) { return value == shown; }, is_consistent);
  }

  void get(int key, bool is_consistent) {
    const Answer answer =
        table_.use("GetItem", fmt::format(R"({},"ConsistentRead":{})", on_key(key), is_consistent));
    if (client_.succeeded(answer))
      client_.allow(read_item(key, json::parse(answer.body), is_consistent), "GetItem is old");
  }

  void get_in_transaction(int key) {
    const Answer answer = table_.use(
        "TransactGetItems", fmt::format(R"("TransactItems":[{{"Get":{{{}}}}}])", on_key(key)));
    if (client_.allow(conflicts(key, answer), "a conflict cancels a read")) return;
    if (client_.succeeded(answer))
      read_item(key, json::parse(answer.body).at("Responses").at(0), true);
  }

  // Returns the values by key.
  std::vector<int> values_in(const json::value& items) {
    std::vector<int> values(kItems, Register::kAbsent);
    for (const json::value& item : items.as_array()) {
      const int value = value_in(item);
      client_.require(std::exchange(values[value % kItems], value) == Register::kAbsent,
                      "an answer has each key once");
    }
    return values;
  }

  void get_batch() {
    std::vector<std::string> keys(kItems);
    for (int key = 0; key < kItems; ++key) keys[key] = "{" + key_members(key) + "}";
    const Answer answer = table_.use(
        "BatchGetItem",
        fmt::format(R"("RequestItems":{{"things":{{"Keys":[{}]}}}})", fmt::join(keys, ",")));
    if (!client_.succeeded(answer)) return;
    const json::value result = json::parse(answer.body);
    const json::array& items = result.at("Responses").at("things").as_array();
    const std::vector<int> shown = values_in(items);
    const std::string left = json::serialize(result.at("UnprocessedKeys"));
    client_.observe(!std::ranges::is_sorted(items, {}, key_in), "BatchGetItem changes the order");
    for (int key = 0; key < kItems; ++key) {
      if (client_.allow(left.contains(keys[key]), "BatchGetItem leaves a key")) {
        client_.require(shown[key] == Register::kAbsent, "a batch answers for each entry once");
      } else {
        client_.allow(items_[key].read([&](int value) { return value == shown[key]; }, false),
                      "BatchGetItem is old");
      }
    }
  }

  // Checks the items of a page that covers the places in (after, last]. Returns how many are old.
  int check_items(const RangeRead& read, const json::value& items, int after, int last) {
    const std::vector<int> shown = values_in(items);
    int previous = after;
    for (const json::value& item : items.as_array()) {
      const int place = read.place_of(value_in(item));
      client_.require(std::exchange(previous, place) < place && place <= last,
                      "a page is in order, and stays in its range");
      client_.require(item.as_object().contains("s") != read.hides_keys, "a projection holds");
    }
    int old = 0;
    for (int key = 0; key < kItems; ++key) {
      const auto fits = [&](int value) {
        const bool is_on_page =
            read.shows(value) && read.place_of(value) > after && read.place_of(value) <= last;
        return shown[key] == (is_on_page ? value : Register::kAbsent);
      };
      const std::set<int> recent = items_[key].recent_values();
      const bool is_between_entries = read.is_on_index && shown[key] == Register::kAbsent &&
                                      recent.size() > 1 && std::ranges::none_of(recent, fits);
      if (client_.allow(is_between_entries, "an index lacks an item that moves")) continue;
      if (items_[key].read(fits, read.is_consistent)) ++old;
    }
    return old;
  }

  void note_old_page(const RangeRead& read, int old, bool is_first) {
    if (!client_.allow(old > 0, read.is_scan ? "Scan is old" : "Query is old")) return;
    client_.allow(old > 1, "several items of a page are old");
    client_.allow(read.limit == 1, "a page of one item is old");
    client_.allow(!is_first, "a later page is old");
    client_.allow(read.is_on_index, "an index is old");
    client_.allow(read.is_filtered, "a filtered page is old");
    client_.allow(read.hides_keys, "a page without keys is old");
  }

  void read_range() {
    RangeRead read;
    for (bool* const flag : {&read.is_scan, &read.is_on_index, &read.is_consistent,
                             &read.is_backward, &read.is_filtered, &read.hides_keys}) {
      *flag = client_.roll(3) == 1;
    }
    read.is_consistent &= !read.is_on_index;
    read.is_backward &= !read.is_scan;
    read.limit = client_.roll(4);
    std::string start;
    for (int after = INT32_MIN; after != INT32_MAX;) {
      const Answer answer = table_.use(read.is_scan ? "Scan" : "Query", read.members() + start);
      if (!client_.succeeded(answer)) return;
      const json::value page = json::parse(answer.body);
      const json::value* const end = page.as_object().if_contains("LastEvaluatedKey");
      const int last = end == nullptr
                           ? INT32_MAX
                           : read.place_of(read.is_on_index ? value_in(*end) : key_in(*end));
      note_old_page(read, check_items(read, page.at("Items"), after, last), start.empty());
      const std::int64_t length = std::ssize(page.at("Items").as_array());
      const std::int64_t scanned = page.at("ScannedCount").as_int64();
      client_.require(page.at("Count") == length &&
                          (read.is_filtered ? scanned >= length : scanned == length) &&
                          (read.limit == 0 || scanned <= read.limit),
                      "a page keeps to its limit and its count");
      client_.require(std::exchange(after, last) < last, "pages make progress");
      client_.allow(end != nullptr && scanned != read.limit, "a query or scan has a short page");
      if (end != nullptr) start = R"(,"ExclusiveStartKey":)" + json::serialize(*end);
    }
  }

  void count() {
    const Answer answer = table_.use("Scan", fmt::format(R"({},"Select":"COUNT")", kOnTable));
    if (!client_.succeeded(answer) || answer.says("LastEvaluatedKey")) return;
    const auto may_be_counted_among = [&](std::set<int> (Register::*values_of)()) {
      std::int64_t least = 0;
      std::int64_t most = 0;
      for (Register& item : items_) {
        const std::set<int> values = (item.*values_of)();
        least += values.contains(Register::kAbsent) ? 0 : 1;
        most += values == std::set{Register::kAbsent} ? 0 : 1;
      }
      const std::int64_t counted = json::parse(answer.body).at("Count").as_int64();
      return counted >= least && counted <= most;
    };
    client_.require(may_be_counted_among(&Register::recent_values),
                    "an old read shows a recent state");
    client_.allow(!may_be_counted_among(&Register::present_values), "a count of items is old");
  }

  void select(int key, bool is_in_batch) {
    const Answer answer =
        is_in_batch
            ? table_.use("BatchExecuteStatement",
                         fmt::format(R"("Statements":[{}])", statement_on("SELECT *", key)))
            : table_.use("ExecuteStatement",
                         R"("Statement":"SELECT v FROM things WHERE p = 'x' ORDER BY s DESC")");
    if (!client_.succeeded(answer) ||
        client_.allow(answer.says("NextToken"), "a SELECT has a short page") ||
        client_.allow(answer.says(R"("Error")"), "a statement of a batch fails")) {
      return;
    }
    const json::value result = json::parse(answer.body);
    if (is_in_batch) {
      client_.allow(read_item(key, result.at("Responses").at(0), false),
                    "a SELECT of a batch is old");
    } else {
      const RangeRead read{.is_backward = true, .hides_keys = true};
      client_.allow(check_items(read, result.at("Items"), INT32_MIN, INT32_MAX) > 0,
                    "a SELECT is old");
    }
  }

  Client& client_;
  TableStatus table_;
  std::vector<Register> items_;
};

}  // namespace

std::unique_ptr<Model> make_table_model(Client& client) {
  return std::make_unique<TableModel>(client);
}

}  // namespace keelson::scenarios::referee
