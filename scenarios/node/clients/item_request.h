// The arguments of ClusterClient's calls to DynamoDB, and their JSON.
#pragma once

#include <boost/json/fwd.hpp>
#include <concepts>
#include <map>
#include <optional>
#include <string>

namespace keelson::scenarios {

// A string, a number or a boolean. The type in C++ decides.
struct ItemValue {
  // NOLINTBEGIN(google-explicit-constructor): callers write plain literals.
  ItemValue(std::string string = {}) : text(std::move(string)) {}
  ItemValue(const char* string) : text(string) {}
  ItemValue(std::integral auto number) : type("N"), text(std::to_string(number)) {}
  ItemValue(bool truth) : type("BOOL"), text(truth ? "true" : "false") {}
  // NOLINTEND(google-explicit-constructor)
  // A fraction or a long number is given by its digits, so that it is not rounded.
  ItemValue(std::floating_point auto) = delete;
  static ItemValue of_digits(std::string digits);

  std::string type = "S";
  std::string text;
};

struct ItemValues : std::map<std::string, ItemValue> {
  using map::map;
  // NOLINTNEXTLINE(google-explicit-constructor)
  ItemValues(const std::map<std::string, std::string>& strings)
      : map(strings.begin(), strings.end()) {}
};

// The attribute "id", and the attribute "sort" if the table has a sort key.
struct ItemKey {
  // NOLINTBEGIN(google-explicit-constructor)
  ItemKey(const std::string& id) : values{{"id", id}} {}
  ItemKey(const char* id) : values{{"id", id}} {}
  // NOLINTEND(google-explicit-constructor)
  ItemKey(const std::string& id, const ItemValue& sort) : values{{"id", id}, {"sort", sort}} {}

  ItemValues values;
};

// An expression in DynamoDB's grammar: {"#owner = :me", {{":me", "ada"}}}. "#owner" stands for the
// attribute "owner", so that reserved words need no table of names.
struct ItemExpression {
  std::string text = {};
  ItemValues values = {};
};

// One request about items, alone or in a transaction.
struct ItemRequest {
  static ItemRequest put(const std::string& table, const ItemValues& item,
                         const ItemExpression& condition = {});
  static ItemRequest update(const std::string& table, const ItemKey& key,
                            const ItemExpression& change, const ItemExpression& condition = {});
  static ItemRequest erase(const std::string& table, const ItemKey& key,
                           const ItemExpression& condition = {});
  static ItemRequest check(const std::string& table, const ItemKey& key,
                           const ItemExpression& condition);

  boost::json::object to_json() const;
  // Returns the arguments as a report shows them.
  std::string to_text() const;

  std::string action;  // "Put".
  std::string table;
  ItemValues values = {};                                  // The item of a put, or else a key.
  std::map<std::string, ItemExpression> expressions = {};  // By member: "ConditionExpression".
};

}  // namespace keelson::scenarios
