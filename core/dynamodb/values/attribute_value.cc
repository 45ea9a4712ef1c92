// Tested by tests/core/dynamodb/attribute_json_test.cc.
#include "core/dynamodb/values/attribute_value.h"

#include "core/aws/characters.h"
#include "core/base/check.h"
#include "core/digest/checksums.h"

namespace keelson::api::dynamodb {

namespace {

constexpr std::string_view kTypeNames[kAttributeTypes] = {"S", "N", "B",  "BOOL", "NULL",
                                                          "M", "L", "SS", "NS",   "BS"};
// What DynamoDB adds to a list or a map, and to each of its elements.
constexpr std::size_t kDocumentOverhead = 3;
constexpr std::size_t kElementOverhead = 1;

}  // namespace

std::string_view name_of(AttributeType type) {
  return kTypeNames[static_cast<std::size_t>(type)];
}

std::strong_ordering compare(const AttributeValue& a, const AttributeValue& b) {
  CHECK(a.is_scalar() && a.type == b.type);
  if (a.type == AttributeType::number) return a.number() <=> b.number();
  return a.octets() <=> b.octets();
}

std::size_t size_of(const AttributeValue& value) {
  std::size_t size = 0;
  switch (value.type) {
    case AttributeType::boolean:
    case AttributeType::null:
      return 1;
    case AttributeType::string:
    case AttributeType::binary:
      return value.octets().size();
    case AttributeType::number:
      return value.number().size_in_item();
    case AttributeType::string_set:
    case AttributeType::binary_set:
      for (const Bytes& element : value.octet_set()) size += element.size();
      return size;
    case AttributeType::number_set:
      for (const Decimal& element : value.number_set()) size += element.size_in_item();
      return size;
    case AttributeType::list:
      for (const auto& element : value.elements()) size += kElementOverhead + size_of(element);
      return kDocumentOverhead + size;
    case AttributeType::map:
      size = kElementOverhead * value.fields().size();
      return kDocumentOverhead + size + size_of(value.fields());
  }
  CHECK(false);
  return 0;
}

std::size_t size_of(const Item& item) {
  std::size_t size = 0;
  for (const auto& [name, value] : item) size += name.size() + size_of(value);
  return size;
}

std::size_t levels_of(const AttributeValue& value) {
  std::size_t inner = 0;
  if (value.type == AttributeType::list) {
    for (const AttributeValue& one : value.elements()) inner = std::max(inner, levels_of(one));
  } else if (value.type == AttributeType::map) {
    for (const auto& [name, one] : value.fields()) inner = std::max(inner, levels_of(one));
  }
  return inner + 1;
}

std::optional<std::size_t> length_of(const AttributeValue& value) {
  switch (value.type) {
    case AttributeType::string:
      return count_characters(value.octets());
    case AttributeType::binary:
      return value.octets().size();
    case AttributeType::list:
      return value.elements().size();
    case AttributeType::map:
      return value.fields().size();
    case AttributeType::string_set:
    case AttributeType::binary_set:
      return value.octet_set().size();
    case AttributeType::number_set:
      return value.number_set().size();
    case AttributeType::number:
    case AttributeType::boolean:
    case AttributeType::null:
      return std::nullopt;
  }
  return std::nullopt;
}

std::string describe(const AttributeValue& value) {
  std::string text;
  const auto append = [&](std::string_view element) {
    if (!text.empty()) text += ", ";
    text += element;
  };
  switch (value.type) {
    case AttributeType::string:
      text = value.octets();
      break;
    case AttributeType::binary:
      text = base64_encode(value.octets());
      break;
    case AttributeType::number:
      text = value.number().to_string();
      break;
    case AttributeType::boolean:
      text = std::get<bool>(value.content) ? "true" : "false";
      break;
    case AttributeType::null:
      text = "true";
      break;
    case AttributeType::string_set:
      for (const Bytes& element : value.octet_set()) append(element);
      text = "[" + text + "]";
      break;
    case AttributeType::binary_set:
      for (const Bytes& element : value.octet_set()) append(base64_encode(element));
      text = "[" + text + "]";
      break;
    case AttributeType::number_set:
      for (const Decimal& element : value.number_set()) append(element.to_string());
      text = "[" + text + "]";
      break;
    case AttributeType::list:
      for (const AttributeValue& element : value.elements()) append(describe(element));
      text = "[" + text + "]";
      break;
    case AttributeType::map:
      for (const auto& [name, field] : value.fields()) append(name + "=" + describe(field));
      text = "{" + text + "}";
      break;
  }
  return "{" + std::string(name_of(value.type)) + ":" + text + "}";
}

}  // namespace keelson::api::dynamodb
