// The parts of DynamoDB's model that several operations share.
#pragma once

#include "scenarios/node/requests/expressions.h"
#include "scenarios/node/requests/operations.h"

namespace keelson::scenarios::requests {

inline constexpr const char* kInvalid = "400 ValidationException";
inline constexpr const char* kNotFound = "400 ResourceNotFoundException";
inline constexpr const char* kLocalIndex = "local";
inline constexpr const char* kGlobalIndex = "global";
// A table with a time to live looks at this attribute.
inline constexpr const char* kEnds = "ends";

struct ItemName {
  std::string table;
  Value key;
};

// --- drawing ---

// These may suspend, because they mostly create a table that is missing.
std::string draw_table(Client& client);
// Rarely, a key does not fit its table, or comes twice.
std::vector<ItemName> draw_items(Client& client, std::size_t count);

Value draw_key_value(Dice& dice, Text type);
Dialect draw_dialect(Dice& dice);
// Returns the condition of PartiQL that names this key.
Term condition_of_key(const Value& key);
// Returns the value of ReturnConsumedCapacity, or "".
std::string draw_detail(Dice& dice);
Request dynamodb_request(Text action, Text body);

// Suspends. Writes items of the table while a job is held.
void overtake_with_items(Client& client, const char* job, const std::string& table);

// --- state ---

// Returns null if the table is missing or forbidden.
Table* open_table(Prediction& must, const std::string& name, Text action, Text index = "");
std::string type_of_key(const Table& table, Text attribute);
bool fits(const Table& table, const Value& key);
bool has_duplicates(const std::vector<ItemName>& names);
// These return a missing value if there is no such item or entry.
Value find_item(const Account& account, const ItemName& name);
Value entry_of(const Table& table, const Index& index, const Value& item);
// Returns whether the table's stream has got a record.
bool store_item(Account& account, const ItemName& name, const Value& item,
                bool has_expired = false);
// The last two records were written side by side, so either may come first.
void forget_last_order(Stream& stream);
std::string json_of_schema(const Texts& keys);
Texts keys_of(const Table& table);

// --- consumed capacity ---

// The key is the name of an index, or "" for the table.
using HalfUnits = std::map<std::string, std::int64_t>;

std::int64_t bytes_of_item(const Value& item);
std::int64_t halves_to_read(std::int64_t bytes, bool is_consistent);
// Returns one document for each table, or none without `detail`. A transaction has the `kind`
// "Read" or "Write", and costs twice as much.
Texts json_of_capacities(const std::map<std::string, HalfUnits>& tables, Text detail,
                         Text kind = "");

}  // namespace keelson::scenarios::requests
