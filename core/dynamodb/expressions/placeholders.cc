// Tested by tests/core/dynamodb/expression_test.cc.
#include "core/dynamodb/expressions/placeholders.h"

#include <boost/json.hpp>

#include "core/aws/characters.h"
#include "core/dynamodb/values/attribute_json.h"

namespace keelson::api::dynamodb {

namespace {

constexpr std::string_view kNames = "ExpressionAttributeNames";
constexpr std::string_view kValues = "ExpressionAttributeValues";
constexpr std::size_t kKeyBytesMax = 255;
constexpr std::size_t kNameBytesMax = 65535;

bool is_placeholder(std::string_view text, char sign) {
  return text.size() > 1 && text[0] == sign && has_only_letters_digits_and("_", text.substr(1));
}

Outcome<void> check_key(std::string_view member, std::string_view key, char sign) {
  const std::string invalid = std::string(member) + " contains invalid key: ";
  if (key.size() > kKeyBytesMax) {
    return validation(
        invalid + "The expression attribute map contains a key that is too long; size of key: " +
        std::to_string(key.size()));
  }
  if (is_placeholder(key, sign)) return {};
  return validation(invalid + "Syntax error; key: \"" + std::string(key) + "\"");
}

Outcome<void> check_name(std::string_view key, std::string_view name) {
  if (!name.empty() && name.size() <= kNameBytesMax) return {};
  return validation(std::string(kNames) + " contains invalid value: " +
                    (name.empty() ? "Empty attribute name"
                                  : "Attribute name is too large, must be less than 65536 bytes") +
                    " for key " + std::string(key));
}

std::string keys_unused(const std::vector<std::string>& keys) {
  std::string list;
  for (const std::string& key : keys) list += (list.empty() ? "" : ", ") + key;
  return "unused in expressions: keys: {" + list + "}";
}

}  // namespace

Outcome<Placeholders> Placeholders::of(const Members& request,
                                       const std::vector<std::string_view>& expressions) {
  Placeholders placeholders;
  TRY(const auto names, request.object(kNames));
  TRY(const auto values, request.object(kValues));
  if (!names && !values) return placeholders;
  if (request.first_of(expressions).empty()) {
    const std::string_view given = names ? kNames : kValues;
    std::string absent;
    for (const std::string_view name : expressions) {
      absent += (absent.empty() ? "" : " and ") + std::string(name);
    }
    return validation(std::string(given) + " can only be specified when using expressions: " +
                      absent + (expressions.size() > 1 ? " are null" : " is null"));
  }
  if (names) {
    if (names->json().empty()) return validation(std::string(kNames) + " must not be empty");
    for (const auto& [key, name] : names->json()) {
      if (!name.is_string()) return serialization(std::string(kNames) + " must have strings");
      TRY(check_key(kNames, {key.data(), key.size()}, '#'));
      const boost::json::string& text = name.get_string();
      TRY(check_name({key.data(), key.size()}, {text.data(), text.size()}));
      placeholders.names_.emplace(std::string(key), std::string(name.get_string()));
    }
  }
  if (values) {
    if (values->json().empty()) return validation(std::string(kValues) + " must not be empty");
    for (const auto& [key, value] : values->json()) {
      TRY(check_key(kValues, {key.data(), key.size()}, ':'));
      auto parsed = parse_attribute_value(value);
      if (!parsed && parsed.error().type == ErrorType::validation) {
        return validation(std::string(kValues) + " contains invalid value: " +
                          parsed.error().message + " for key " + std::string(key));
      }
      TRY(AttributeValue valid, std::move(parsed));
      placeholders.values_.emplace(std::string(key), std::move(valid));
    }
  }
  return placeholders;
}

const std::string* Placeholders::name(std::string_view placeholder) {
  const auto found = names_.find(placeholder);
  if (found == names_.end()) return nullptr;
  used_.insert(found->first);
  return &found->second;
}

const AttributeValue* Placeholders::value(std::string_view placeholder) {
  const auto found = values_.find(placeholder);
  if (found == values_.end()) return nullptr;
  used_.insert(found->first);
  return &found->second;
}

Outcome<void> Placeholders::check_all_used() const {
  std::vector<std::string> names, values;
  for (const auto& [key, name] : names_) {
    if (!used_.contains(key)) names.push_back(key);
  }
  for (const auto& [key, value] : values_) {
    if (!used_.contains(key)) values.push_back(key);
  }
  if (!names.empty()) {
    return validation("Value provided in " + std::string(kNames) + " " + keys_unused(names));
  }
  if (!values.empty()) {
    return validation("Value provided in " + std::string(kValues) + " " + keys_unused(values));
  }
  return {};
}

}  // namespace keelson::api::dynamodb
