// The members of requests from before there were expressions, as the trees of expression.h.
#pragma once

#include <string_view>
#include <vector>

#include "core/dynamodb/expressions/expression.h"
#include "core/dynamodb/values/members.h"

namespace keelson::api::dynamodb {

// A map from attributes to conditions, joined by ConditionalOperator. Errors:
// SerializationException, ValidationException.
Outcome<Condition> parse_legacy_conditions(const Members& request, std::string_view member);
// AttributeUpdates.
Outcome<Update> parse_attribute_updates(const Members& request);
// AttributesToGet.
Outcome<std::vector<DocumentPath>> parse_attributes_to_get(const Members& request);

}  // namespace keelson::api::dynamodb
