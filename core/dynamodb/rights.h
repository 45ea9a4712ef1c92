// The rights that DynamoDB requests need, under AWS's names. The adapter asks for all of them
// before it starts an operation, so a refused batch or transaction has done nothing, and a refusal
// does not reveal whether a table exists. core/access/decision.h decides.
#pragma once

#include <string_view>

#include "core/access/gate.h"
#include "core/dynamodb/values/members.h"

namespace keelson::api::dynamodb {

// `region` is the one in this node's ARNs. Errors: AccessDeniedException; ValidationException or
// SerializationException if the request does not name its resources properly.
Outcome<void> authorize(const access::Requester& requester, std::string_view operation,
                        const Members& request, std::string_view region);

}  // namespace keelson::api::dynamodb
