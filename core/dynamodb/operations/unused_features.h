// Features of DynamoDB that this node lacks: replicas, backups, exports, … Clients ask about them,
// and switch them off, without wanting them, so both are answered as for a table that never used
// them. Switching one on is refused by name, before anything is written (core/aws/setting_rule.h).
#pragma once

#include <string_view>

#include "core/dynamodb/store/call.h"

namespace keelson::api::dynamodb {

// Errors: ValidationException: a setting in the request asks for a feature that is not there.
Outcome<void> refuse_features(std::string_view operation, const Members& request);

// True if the operation belongs to such a feature.
bool is_of_unused_feature(std::string_view operation);
// The answer to it. Errors: the feature would be used, or the table does not exist.
// REQUIRES: is_of_unused_feature(operation).
Answer answer_without_feature(const Context& context, const Call& call, std::string_view operation);

}  // namespace keelson::api::dynamodb
