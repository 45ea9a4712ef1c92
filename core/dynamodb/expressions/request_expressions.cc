// Tested by tests/core/dynamodb/expression_test.cc and legacy_test.cc.
#include "core/dynamodb/expressions/request_expressions.h"

#include <boost/json.hpp>
#include <optional>
#include <string>
#include <utility>

#include "core/aws/characters.h"
#include "core/dynamodb/expressions/expression_parser.h"
#include "core/dynamodb/expressions/legacy.h"
#include "core/dynamodb/values/attribute_json.h"

namespace keelson::api::dynamodb {

namespace {

// The names among these that the request has, as "{A, B}".
std::string names_given(const Members& request, const std::vector<std::string_view>& names) {
  std::string given;
  for (const std::string_view name : names) {
    if (request.has(name)) given += (given.empty() ? "" : ", ") + std::string(name);
  }
  return "{" + given + "}";
}

// An expression, and the older member that says the same.
struct Pair {
  // Either is empty if the operation has no such member.
  std::string_view expression = {};
  std::string_view legacy = {};
};

struct Pairs {
  Pair update = {}, projection = {}, condition = {}, key_condition = {};

  std::vector<std::string_view> expressions() const {
    return given_names(
        {update.expression, projection.expression, condition.expression, key_condition.expression});
  }
  std::vector<std::string_view> legacy() const {
    return given_names({update.legacy, projection.legacy, condition.legacy,
                        condition.legacy.empty() ? "" : "ConditionalOperator",
                        key_condition.legacy});
  }

 private:
  static std::vector<std::string_view> given_names(std::vector<std::string_view> names) {
    std::erase(names, std::string_view());
    return names;
  }
};

Pairs pairs_of(const ExpressionMembers& members) {
  Pairs pairs;
  pairs.condition = {members.condition, members.legacy_condition};
  if (members.has_update) pairs.update = {"UpdateExpression", "AttributeUpdates"};
  if (members.has_projection) pairs.projection = {"ProjectionExpression", "AttributesToGet"};
  if (members.has_key_condition) {
    pairs.key_condition = {"KeyConditionExpression", "KeyConditions"};
  }
  return pairs;
}

// Older members and expressions are not mixed, with one exception: KeyConditions may have a filter
// or a projection beside them that are expressions.
Outcome<void> check_mixture(const Members& request, const Pairs& pairs) {
  std::vector<std::string_view> legacy = pairs.legacy();
  if (!request.has("KeyConditionExpression")) std::erase(legacy, "KeyConditions");
  const std::vector<std::string_view> expressions = pairs.expressions();
  if (request.first_of(expressions).empty() || request.first_of(legacy).empty()) return {};
  return validation(
      "Can not use both expression and non-expression parameters in the same request: "
      "Non-expression parameters: " +
      names_given(request, legacy) +
      " Expression parameters: " + names_given(request, expressions));
}

// The text of the expression, if there is one.
Outcome<std::optional<std::string>> text_of(const Members& request, const Pair& pair) {
  if (pair.expression.empty()) return std::optional<std::string>();
  return request.text(pair.expression);
}

bool has_legacy(const Members& request, const Pair& pair) {
  return !pair.legacy.empty() && request.has(pair.legacy);
}

Outcome<std::optional<Condition>> parse_either(const Members& request, const Pair& pair,
                                               Placeholders& placeholders) {
  std::optional<Condition> condition;
  TRY(const auto text, text_of(request, pair));
  if (text) {
    TRY(condition, parse_condition(*text, pair.expression, placeholders));
  } else if (has_legacy(request, pair)) {
    TRY(condition, parse_legacy_conditions(request, pair.legacy));
  }
  return condition;
}

constexpr std::string_view kNames = "ExpressionAttributeNames";
constexpr std::string_view kValues = "ExpressionAttributeValues";
constexpr std::size_t kKeyBytesMax = 255;
constexpr std::size_t kNameBytesMax = 65535;

bool is_placeholder(std::string_view text, char sign) {
  return text.size() > 1 && text[0] == sign && has_only_letters_digits_and("_", text.substr(1));
}

Outcome<void> check_placeholder(std::string_view member, std::string_view key, char sign) {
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

// Refuses the placeholders of `member` that no expression has used.
template <typename Defined, typename Used>
Outcome<void> check_used(std::string_view member, const Defined& defined, const Used& used) {
  std::string unused;
  for (const auto& [key, meaning] : defined) {
    if (!used.contains(key)) unused += (unused.empty() ? "" : ", ") + key;
  }
  if (unused.empty()) return {};
  return validation("Value provided in " + std::string(member) + " unused in expressions: keys: {" +
                    unused + "}");
}

}  // namespace

Outcome<RequestExpressions> parse_expressions(const Members& request,
                                              const ExpressionMembers& members) {
  const Pairs pairs = pairs_of(members);
  TRY(check_mixture(request, pairs));
  if (!pairs.condition.legacy.empty() && !has_legacy(request, pairs.condition) &&
      request.has("ConditionalOperator")) {
    return validation("ConditionalOperator cannot be used without Filter or Expected");
  }
  TRY(Placeholders placeholders, Placeholders::of(request, pairs.expressions()));
  RequestExpressions parsed;
  TRY(const auto update, text_of(request, pairs.update));
  if (update) {
    TRY(parsed.update, parse_update(*update, pairs.update.expression, placeholders));
  } else if (has_legacy(request, pairs.update)) {
    TRY(parsed.update, parse_attribute_updates(request));
  }
  TRY(const auto projection, text_of(request, pairs.projection));
  if (projection) {
    TRY(parsed.projection,
        parse_projection(*projection, pairs.projection.expression, placeholders));
  } else if (has_legacy(request, pairs.projection)) {
    TRY(parsed.projection, parse_attributes_to_get(request));
  }
  TRY(parsed.condition, parse_either(request, pairs.condition, placeholders));
  TRY(parsed.key_condition, parse_either(request, pairs.key_condition, placeholders));
  TRY(placeholders.check_all_used());
  return parsed;
}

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
      TRY(check_placeholder(kNames, {key.data(), key.size()}, '#'));
      TRY(check_name(key, name.get_string()));
      placeholders.names_.emplace(std::string(key), std::string(name.get_string()));
    }
  }
  if (values) {
    if (values->json().empty()) return validation(std::string(kValues) + " must not be empty");
    for (const auto& [key, value] : values->json()) {
      TRY(check_placeholder(kValues, {key.data(), key.size()}, ':'));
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

SharedValue Placeholders::value(std::string_view placeholder) {
  const auto found = values_.find(placeholder);
  if (found == values_.end()) return {};
  used_.insert(found->first);
  return found->second;
}

Outcome<void> Placeholders::check_all_used() const {
  TRY(check_used(kNames, names_, used_));
  return check_used(kValues, values_, used_);
}

}  // namespace keelson::api::dynamodb
