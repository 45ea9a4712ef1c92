// Refuses the requests of SQS and SNS that name a queue or topic of another account
// (core/aws/account.h). The adapter asks before it starts an action, so no action has to.
#pragma once

#include <string_view>

#include "core/sqs/wire/members.h"

namespace keelson::api::sqs {

// `path` is that of the HTTP request. Errors: QueueDoesNotExist for a URL;
// ResourceNotFoundException for the queues of a move task; AccessDenied for a topic or
// subscription; InvalidParameterValue for an endpoint or a redrive policy.
Outcome<void> refuse_other_accounts(const Members& request, std::string_view path);

}  // namespace keelson::api::sqs
