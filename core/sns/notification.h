// Reads and checks one message of Publish or PublishBatch.
#pragma once

#include <string>

#include "core/sns/envelope.h"

namespace keelson::api::sns {

// `path` names the entry in error messages, and is empty for Publish. The message gets no id yet.
// Errors: InvalidParameter, ParameterValueInvalid, ValidationError.
Outcome<Notification> parse_notification(const Topic& topic, const sqs::Members& entry,
                                         const std::string& path);

// Returns the bytes that count towards the topic's MaximumMessageSize.
std::size_t published_bytes(const sqs::Members& entry, const Notification& notification);

}  // namespace keelson::api::sns
