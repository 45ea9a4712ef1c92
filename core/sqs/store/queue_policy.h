// The attribute Policy, and the permissions that are statements of it. rights.h enforces it.
//
// Earlier releases stored a policy and promised that it decides nothing. Enforcing such a policy
// after an upgrade could open a queue to everyone or lock its clients out, so it has no effect
// until a client sets it again (Queue::enforces_policy).
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "core/access/policy_check.h"
#include "core/sqs/store/call.h"

namespace keelson::api::sqs {

// Parses the policy of a queue or topic. Unlike a bucket's it may have no statements, and a
// statement may omit its Resource. Errors: InvalidAttributeValue, which names the cause.
Outcome<access::Policy> parse_policy(std::string_view document);

// Checks a policy that a client is setting (core/access/policy_check.h). Errors: as above.
Outcome<void> check_policy(std::string_view document, const access::PolicyOwner& owner);

// Puts the policy that a client has just set into force. Errors: InvalidAttributeValue;
// ServiceUnavailable during an upgrade.
Outcome<void> enforce_policy(const Context& context, Queue& queue);

// Both leave the policy of an earlier release without effect. Errors: InvalidParameterValue,
// MissingParameter, those of enforce_policy().
Outcome<void> add_permission(const Context& context, Queue& queue, const std::string& label,
                             const std::vector<std::string>& accounts,
                             const std::vector<std::string>& actions);
Outcome<void> remove_permission(Queue& queue, const std::string& label);

}  // namespace keelson::api::sqs
