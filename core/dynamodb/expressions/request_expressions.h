// The expressions of a request, and the older members that say the same without them: Expected,
// AttributeUpdates, KeyConditions, QueryFilter, ScanFilter, AttributesToGet. Both become the same
// trees (expression.h). A request has either the one kind or the other, except that KeyConditions
// may stand beside expressions.
#pragma once

#include <optional>
#include <string_view>
#include <vector>

#include "core/dynamodb/expressions/expression.h"
#include "core/dynamodb/expressions/placeholders.h"
#include "core/dynamodb/values/members.h"

namespace keelson::api::dynamodb {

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
