// From the text of an expression to what it says (expression.h has the grammar). Whatever can be
// known to be wrong without an item is refused here, by a ValidationException that names the place:
//
//   Invalid ConditionExpression: Syntax error; token: ")", near: "a = )"
//
// `member` is the member of the request that the text comes from.
#pragma once

#include <string_view>
#include <vector>

#include "core/dynamodb/expressions/expression.h"
#include "core/dynamodb/expressions/request_expressions.h"
#include "core/dynamodb/values/refusal.h"

namespace keelson::api::dynamodb {

Outcome<Condition> parse_condition(std::string_view text, std::string_view member,
                                   Placeholders& placeholders);
Outcome<Update> parse_update(std::string_view text, std::string_view member,
                             Placeholders& placeholders);
Outcome<std::vector<DocumentPath>> parse_projection(std::string_view text, std::string_view member,
                                                    Placeholders& placeholders);

// That no path is, or lies in, another, or contradicts it (a.b and a[0]). The message names
// `member`, if there is one.
Outcome<void> check_disjoint(const std::vector<DocumentPath>& paths, std::string_view member);

}  // namespace keelson::api::dynamodb
