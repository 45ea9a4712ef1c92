// A publication: how a request states it, and the JSON envelope in which a queue gets each of its
// messages.
#pragma once

#include <string>
#include <vector>

#include "core/sns/topic.h"

namespace keelson::api::sns {

struct Notification {
  sqs::Message message;  // Its id is the MessageId of SNS. Each queue's copy gets its own.
  std::string subject = {};
  std::string sequence_number = {};  // Only FIFO topics give one.
};

// The messages of one request, with all that their delivery depends on.
struct Publication {
  Topic topic;
  std::string arn = {};
  std::string endpoint = {};  // The UnsubscribeURL begins with it. Empty: it is not known.
  std::int64_t time_ms = 0;
  std::vector<Notification> notifications = {};
};

// Returns a publication without messages.
Publication new_publication(const Context& context, Topic topic);

// The Signature is the digest of the text that AWS signs, made without a key. It is there for
// parsers that require it, and proves nothing.
std::string envelope_of(const Publication& publication, const Notification& notification,
                        const std::string& subscription_id);

// Reads and checks one message of Publish or PublishBatch.

// `path` names the entry in error messages, and is empty for Publish. The message gets no id yet.
// Errors: InvalidParameter, ParameterValueInvalid, ValidationError.
Outcome<Notification> parse_notification(const Topic& topic, const sqs::Members& entry,
                                         const std::string& path);

// Returns the bytes that count towards the topic's MaximumMessageSize.
std::size_t published_bytes(const sqs::Members& entry, const Notification& notification);

}  // namespace keelson::api::sns
