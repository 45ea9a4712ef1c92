// AttributeValue: a value of one of DynamoDB's ten types, and Item, a map of them by name.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "core/base/bytes.h"
#include "core/dynamodb/values/decimal.h"

namespace keelson::api::dynamodb {

// Stored with every value: never renumbered.
enum class AttributeType : std::uint8_t {
  string,
  number,
  binary,
  boolean,
  null,
  map,
  list,
  string_set,
  number_set,
  binary_set,
};
inline constexpr std::size_t kAttributeTypes = 10;

// "S", "N", "B", "BOOL", "NULL", "M", "L", "SS", "NS", "BS".
std::string_view name_of(AttributeType type);

// An item's size with its names, and the levels that an attribute may have (levels_of).
inline constexpr std::size_t kItemBytesMax = 400 << 10;
inline constexpr std::size_t kLevelsMax = 32;

struct AttributeValue;
using AttributeMap = std::map<std::string, AttributeValue, std::less<>>;
using Item = AttributeMap;

struct AttributeValue {
  using List = std::vector<AttributeValue>;
  using OctetSet = std::set<Bytes>;
  using NumberSet = std::set<Decimal>;
  // In the order of their names: null, boolean, string and binary, number, list, map, string_set
  // and binary_set, number_set.
  using Content =
      std::variant<std::monostate, bool, Bytes, Decimal, List, AttributeMap, OctetSet, NumberSet>;

  AttributeType type = AttributeType::null;
  Content content = {};

  static AttributeValue string(Bytes text) { return {AttributeType::string, std::move(text)}; }
  static AttributeValue number(Decimal number) {
    return {AttributeType::number, std::move(number)};
  }
  static AttributeValue boolean(bool value) { return {AttributeType::boolean, value}; }
  static AttributeValue list(List elements) { return {AttributeType::list, std::move(elements)}; }
  static AttributeValue map(AttributeMap fields) { return {AttributeType::map, std::move(fields)}; }

  // REQUIRES for each: a value of that type.
  const Bytes& octets() const { return std::get<Bytes>(content); }
  const Decimal& number() const { return std::get<Decimal>(content); }
  const List& elements() const { return std::get<List>(content); }
  List& elements() { return std::get<List>(content); }
  const AttributeMap& fields() const { return std::get<AttributeMap>(content); }
  AttributeMap& fields() { return std::get<AttributeMap>(content); }
  const OctetSet& octet_set() const { return std::get<OctetSet>(content); }
  OctetSet& octet_set() { return std::get<OctetSet>(content); }
  const NumberSet& number_set() const { return std::get<NumberSet>(content); }
  NumberSet& number_set() { return std::get<NumberSet>(content); }

  // By value: sets and maps without regard to order, numbers however they were written.
  bool operator==(const AttributeValue& other) const {
    return type == other.type && content == other.content;
  }

  bool is_octets() const { return type == AttributeType::string || type == AttributeType::binary; }
  bool is_octet_set() const {
    return type == AttributeType::string_set || type == AttributeType::binary_set;
  }
  bool is_set() const { return is_octet_set() || type == AttributeType::number_set; }
  // A string, a number or a binary: what has an order, and may be a key.
  bool is_scalar() const { return is_octets() || type == AttributeType::number; }
};

// The order of two scalars of one type. REQUIRES: is_scalar(), a.type == b.type.
std::strong_ordering compare(const AttributeValue& a, const AttributeValue& b);

// As DynamoDB counts it for limits and capacity.
std::size_t size_of(const AttributeValue& value);
std::size_t size_of(const Item& item);

// Every value is one level, and the values in a list or map are one level deeper.
std::size_t levels_of(const AttributeValue& value);

// Characters of a string, octets of a binary, elements of a list, map or set; nothing else has one.
std::optional<std::size_t> length_of(const AttributeValue& value);

inline const AttributeValue* find(const Item& item, std::string_view name) {
  const auto found = item.find(name);
  return found == item.end() ? nullptr : &found->second;
}

// For messages: "{S:abc}", as DynamoDB quotes values.
std::string describe(const AttributeValue& value);

}  // namespace keelson::api::dynamodb
