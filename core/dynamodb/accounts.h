// Refuses the requests that name a table or stream of another account (core/aws/account.h). The
// adapter asks before it starts an operation, so a refused batch or transaction has done nothing.
#pragma once

#include "core/dynamodb/values/members.h"

namespace keelson::api::dynamodb {

// Errors: AccessDeniedException. A malformed request is left to its operation.
Outcome<void> refuse_other_accounts(const Members& request);

}  // namespace keelson::api::dynamodb
