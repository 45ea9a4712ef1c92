// Tested by tests/core/dynamodb/tables_test.cc.
#include "core/dynamodb/store/table.h"

#include <algorithm>

#include "core/aws/characters.h"

namespace keelson::api::dynamodb {

namespace {

constexpr std::size_t kPartitionKeyBytesMax = 2048;
constexpr std::size_t kSortKeyBytesMax = 1024;
constexpr std::size_t kTableNameMin = 3;
constexpr std::size_t kTableNameMax = 255;

Refusal wrong_key_type(const Table& table, std::string_view attribute, const AttributeValue& value,
                       std::string_view index) {
  const std::string_view expected = name_of(table.attributes.find(std::string(attribute))->second);
  return invalid_values("Type mismatch for " + std::string(index.empty() ? "key " : "Index Key ") +
                        std::string(attribute) + " Expected: " + std::string(expected) +
                        " Actual: " + std::string(name_of(value.type)) +
                        (index.empty() ? "" : " IndexName: " + std::string(index)));
}

}  // namespace

std::vector<std::string> KeySchema::names() const {
  std::vector<std::string> all{partition};
  if (!sort.empty()) all.push_back(sort);
  return all;
}

const Index* Table::find_index(std::string_view index_name) const {
  const auto found = std::find_if(indexes.begin(), indexes.end(),
                                  [&](const Index& index) { return index.name == index_name; });
  return found == indexes.end() ? nullptr : &*found;
}

bool Table::is_backfilling() const {
  return std::any_of(indexes.begin(), indexes.end(),
                     [](const Index& index) { return index.is_backfilling; });
}

Outcome<std::string> parse_table_name(std::string_view text) {
  std::string_view name = text;
  if (name.starts_with("arn:")) {
    const std::size_t slash = name.find(":table/");
    name = slash == std::string_view::npos ? std::string_view() : name.substr(slash + 7);
  }
  if (!has_only_letters_digits_and("_-.", name)) {
    return validation("1 validation error detected: Value '" + std::string(text) +
                      "' at 'tableName' failed to satisfy constraint: Member must satisfy regular "
                      "expression pattern: [a-zA-Z0-9_.-]+");
  }
  if (name.size() < kTableNameMin || name.size() > kTableNameMax) {
    return validation(
        "TableName must be at least 3 characters long and at most 255 characters long");
  }
  return std::string(name);
}

Outcome<void> check_key_value(const Table& table, std::string_view attribute,
                              const AttributeValue& value, std::string_view index) {
  if (value.type != table.attributes.find(std::string(attribute))->second) {
    return wrong_key_type(table, attribute, value, index);
  }
  if (!value.is_octets()) return {};
  const Index* const of_index = index.empty() ? nullptr : table.find_index(index);
  const KeySchema& key = of_index ? of_index->key : table.key;
  if (value.octets().empty()) {
    const std::string_view kind = value.type == AttributeType::string ? "string" : "binary";
    if (index.empty()) {
      return invalid_values("The AttributeValue for a key attribute cannot contain an empty " +
                            std::string(kind) + " value. Key: " + std::string(attribute));
    }
    return invalid_values(
        "A value specified for a secondary index key is not supported. The "
        "AttributeValue for a key attribute cannot contain an empty " +
        std::string(kind) + " value. IndexName: " + std::string(index) +
        ", IndexKey: " + std::string(attribute));
  }
  const bool is_sort = attribute == key.sort;
  const std::size_t limit = is_sort ? kSortKeyBytesMax : kPartitionKeyBytesMax;
  if (value.octets().size() <= limit) return {};
  return invalid_values((is_sort ? "Aggregated size of all range keys has exceeded the size limit "
                                   "of 1024 bytes"
                                 : "Size of hashkey has exceeded the maximum size limit of 2048 "
                                   "bytes"));
}

Outcome<Item> key_of_item(const Table& table, const Item& item) {
  Item key;
  for (const std::string& name : table.key.names()) {
    const AttributeValue* const value = find(item, name);
    if (value == nullptr) return invalid_values("Missing the key " + name + " in the item");
    TRY(check_key_value(table, name, *value));
    key.emplace(name, *value);
  }
  return key;
}

Outcome<void> check_key(const Table& table, const Item& key) {
  const std::vector<std::string> names = table.key.names();
  const bool has_all = std::all_of(names.begin(), names.end(),
                                   [&](const std::string& name) { return key.contains(name); });
  if (!has_all || key.size() != names.size()) {
    return validation("The provided key element does not match the schema");
  }
  for (const auto& [name, value] : key) {
    if (value.type != table.attributes.find(name)->second) {
      return validation("The provided key element does not match the schema");
    }
    TRY(check_key_value(table, name, value));
  }
  return {};
}

}  // namespace keelson::api::dynamodb
