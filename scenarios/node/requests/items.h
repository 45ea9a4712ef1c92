// DynamoDB's values. An item is a value of the type "M".
#pragma once

#include "scenarios/node/requests/documents.h"

namespace keelson::scenarios::requests {

// Numbers count in these parts of one.
inline constexpr std::int64_t kUnit = 10'000;

struct Value {
  std::string type = {};  // "S", "NS", "BOOL"; empty for a value that is missing.
  std::string text = {};
  std::int64_t number = 0;
  std::vector<Value> parts = {};  // A map sorts them by name, and a set by value.
  std::string name = {};          // The name that it has in a map.

  bool exists() const { return !type.empty(); }
  bool is_set() const { return type.size() == 2; }
  // A step is a name, or the digit of an index. The result may be missing.
  Value at(const Texts& path) const;
  Value operator[](Text step) const { return at({std::string(step)}); }
  // A missing value removes the member. REQUIRES: this is a map.
  void put(Text member, Value value);
  // REQUIRES: this is a set.
  void insert(const Value& value);
  bool has(const Value& part) const;
};

bool is_index(Text step);
bool are_equal(const Value& a, const Value& b);
// REQUIRES: both are strings, numbers or binaries.
bool is_less(const Value& a, const Value& b);
std::int64_t bytes_of(const Value& value);
// Returns the parts at these paths, each inside its parents.
Value project(const Value& value, const std::vector<Texts>& paths);

// With dice, a number may get another spelling.
std::string text_of_number(std::int64_t number, Dice* dice = nullptr);
std::string json_of(const Value& value, Dice* dice = nullptr);
// Returns "" for an item that is missing.
std::string json_of_item(const Value& item, Dice* dice = nullptr);

// An attribute mostly has the type that its name says.
inline constexpr const char* kAttributes = "n|s|b|l|m|ss|ns|bs|t";
std::string draw_type(Dice& dice, Text attribute);
Value draw_value(Dice& dice, Text type);

}  // namespace keelson::scenarios::requests
