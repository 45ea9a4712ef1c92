// The faults that only DynamoDB has. Consistent reads are never old, and transactions never
// partial.
#pragma once

#include "core/aws_faults/exchange.h"
#include "core/aws_faults/item_history.h"

namespace keelson::aws_faults {

// Carries out the call, perhaps with a fault. Suspends.
api::HttpResponse perform_dynamodb(Exchange& exchange, const Upstream& node, ItemHistory& history);

// Returns the refusal of a write, given which of its items another request is writing.
api::HttpResponse transaction_conflict_reply(const Call& call, const std::vector<bool>& is_busy);

}  // namespace keelson::aws_faults
