// The expressions of a request, and the older members that say the same without them: Expected,
// AttributeUpdates, KeyConditions, QueryFilter, ScanFilter, AttributesToGet. Both become the same
// trees (expression.h). A request has either the one kind or the other, except that KeyConditions
// may stand beside expressions.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "core/dynamodb/expressions/expression.h"
#include "core/dynamodb/values/attribute_value.h"
#include "core/dynamodb/values/members.h"
#include "core/dynamodb/values/refusal.h"

namespace keelson::api::dynamodb {

// Placeholders: what the names "#n" and the values ":v" of a request's expressions stand for.
class Placeholders {
 public:
  Placeholders() = default;  // None.

  // ExpressionAttributeNames and ExpressionAttributeValues of a request. Errors: one has a
  // malformed name; they are there, but none of the members `expressions` that could use them is.
  static Outcome<Placeholders> of(const Members& request,
                                  const std::vector<std::string_view>& expressions);

  // The result is empty if it is not defined. Whatever was asked for has been used.
  const std::string* name(std::string_view placeholder);
  SharedValue value(std::string_view placeholder);

  // To be called after the last expression. Errors: one was never asked for.
  Outcome<void> check_all_used() const;

 private:
  std::map<std::string, std::string, std::less<>> names_;
  std::map<std::string, SharedValue, std::less<>> values_;
  std::set<std::string, std::less<>> used_;
};

// Which members an operation has. Empty: none of that kind.
struct ExpressionMembers {
  std::string_view condition = {};         // A condition on items: "ConditionExpression", …
  std::string_view legacy_condition = {};  // "Expected", "QueryFilter", "ScanFilter"
  bool has_update = false;
  bool has_projection = false;
  bool has_key_condition = false;
};

struct RequestExpressions {
  std::optional<Condition> condition = {};
  std::optional<Update> update = {};
  std::optional<std::vector<DocumentPath>> projection = {};
  std::optional<Condition> key_condition = {};
};

// Errors: ValidationException: a malformed expression, placeholders that are undefined or unused,
// both kinds at once.
Outcome<RequestExpressions> parse_expressions(const Members& request,
                                              const ExpressionMembers& members);

}  // namespace keelson::api::dynamodb
