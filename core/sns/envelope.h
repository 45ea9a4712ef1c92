// A publication, and the JSON envelope in which a queue gets each of its messages.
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

}  // namespace keelson::api::sns
