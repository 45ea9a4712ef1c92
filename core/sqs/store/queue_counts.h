// How many messages a queue has, counted when somebody asks.
#pragma once

#include <cstdint>

#include "core/sqs/store/call.h"

namespace keelson::api::sqs {

// Reads the first thousand messages and the last ones, and of the others only the pages that have
// changed (counted_pages.h). It is exact if nothing changes meanwhile, and this node's replica is
// current. A node without a replica may use pages that are ten seconds old.
Outcome<QueueCounts> count_messages(const Context& context, const Queue& queue, Deadline deadline);

}  // namespace keelson::api::sqs
