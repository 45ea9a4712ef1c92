// How many messages a queue has, counted when somebody asks.
#pragma once

#include <cstdint>

#include "core/sqs/store/call.h"

namespace keelson::api::sqs {

struct QueueCounts {
  std::uint64_t visible = 0;  // Of a FIFO queue also those behind one that is in flight.
  std::uint64_t delayed = 0;
  std::uint64_t in_flight = 0;
  std::int64_t oldest_sent_ms = 0;  // Of all these; 0: there are none.
};

// Exact where nothing changes meanwhile. Looks at each message's state, a thousand at a time.
Outcome<QueueCounts> count_messages(const Context& context, const Queue& queue, Deadline deadline);

}  // namespace keelson::api::sqs
