// Tested by tests/core/dynamodb/expression_test.cc and legacy_test.cc.
#include "core/dynamodb/expressions/request_expressions.h"

#include <optional>
#include <string>
#include <utility>

#include "core/dynamodb/expressions/expression_parser.h"
#include "core/dynamodb/expressions/legacy.h"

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

}  // namespace keelson::api::dynamodb
