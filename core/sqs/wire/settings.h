// Names of the service's model that this listener does not carry out, each with its treatment by
// the rule of core/aws/setting_rule.h.
#pragma once

#include "core/aws/setting_rule.h"

namespace keelson::api::sqs {

inline constexpr std::string_view kNothing[] = {""};
inline constexpr std::string_view kQueueScope[] = {"queue", ""};
inline constexpr std::string_view kQueueLimit[] = {"perQueue", ""};

// Attributes that a queue does not have, or that cannot be set. AWS refuses a queue attribute that
// it does not know, and so do we. Tools write back all attributes that they have read, so those
// that the service computes may be there, and change nothing.
inline constexpr SettingRule kFurtherQueueAttributes[] = {
    {"ApproximateNumberOfMessages", kAnyValue},
    {"ApproximateNumberOfMessagesDelayed", kAnyValue},
    {"ApproximateNumberOfMessagesNotVisible", kAnyValue},
    {"CreatedTimestamp", kAnyValue},
    {"LastModifiedTimestamp", kAnyValue},
    {"QueueArn", kAnyValue},
    // Values that a standard queue has anyway.
    {"ContentBasedDeduplication", kSwitchedOff},
    {"DeduplicationScope", kQueueScope},
    {"FifoQueue", kSwitchedOff},
    {"FifoThroughputLimit", kQueueLimit},
};

// The key that AWS manages for SQS counts as SqsManagedSseEnabled does (core/aws/encryption.h). A
// key of the client's own is always refused.
inline constexpr std::string_view kManagedKey[] = {"", "alias/aws/sqs"};
inline constexpr SettingRule kEncryptionKeys[] = {{"KmsMasterKeyId", kManagedKey}};

// Message system attributes that are not sent: the service sets them.
inline constexpr SettingRule kFurtherSystemAttributes[] = {
    {"ApproximateFirstReceiveTimestamp"},
    {"ApproximateReceiveCount"},
    {"DeadLetterQueueSourceArn"},
    {"MessageDeduplicationId"},
    {"MessageGroupId"},
    {"SenderId"},
    {"SentTimestamp"},
    {"SequenceNumber"},
};

// Members of a message attribute's value that the model reserves. Clients that send on what they
// have received repeat them, empty.
inline constexpr SettingRule kFurtherAttributeMembers[] = {
    {"BinaryListValues", kNothing},
    {"StringListValues", kNothing},
};

}  // namespace keelson::api::sqs
