// A receive from a FIFO queue that is made again, as its answer was lost: under the same
// ReceiveRequestAttemptId it has the same messages, with the same receipts, for 5 minutes.
#pragma once

#include <vector>

#include "core/sqs/receiving/queue_receiver.h"

namespace keelson::api::sqs {

inline constexpr std::int64_t kAttemptMs = 300'000;

// What was handed out, in its version.
struct AttemptRecord {
  kv::Timestamp due;
  std::vector<Bytes> places = {};

  Bytes encode() const;
  // Errors: corrupt.
  static Result<AttemptRecord> decode(BytesView record);
};

// What the attempt was given, hidden for as long again; nothing if there is no such attempt, or
// none of its messages is still in its hands.
Outcome<std::vector<ReceivedMessage>> repeat_attempt(const Context& context, const Queue& queue,
                                                     const ReceiveWish& wish, Deadline deadline);

}  // namespace keelson::api::sqs
