// Topic: one row that holds a topic with all its subscriptions.
//
//   spread "sns/topic/" name      in the spread of "sns"
//
// Format 1 has the members that earlier releases know. Format 2 appends the others, and is written
// only when one of them is in use, as an earlier release refuses to read it.
//
// Topics are served by the SQS listener, and share its context, requests and refusals.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "core/kv/key_range.h"
#include "core/sns/filter_policy.h"
#include "core/sqs/store/call.h"

namespace keelson::api::sns {

using sqs::Answer;
using sqs::Call;
using sqs::Context;

struct Subscription {
  std::string endpoint = {};  // The ARN of a queue, as the client wrote it.
  std::string queue = {};
  bool is_raw = false;
  std::string filter_policy = {};  // Empty: all messages pass.
  // Format 2:
  FilterScope scope = FilterScope::attributes;
  std::string redrive_policy = {};
  std::string delivery_policy = {};
  std::string user = {};  // The owner of the feed (core/sqs/store/feeds.h); empty for root.

  // Returns the queue that the redrive policy names, or "".
  std::string dead_letter_queue() const;
  bool operator==(const Subscription&) const = default;
};

struct Topic {
  std::string name = {};
  std::string display_name = {};
  std::string policy = {};
  sqs::Attributes tags = {};
  std::map<std::string, Subscription> subscriptions = {};  // By id.
  std::uint64_t version = 0;                               // The version of the row.
  // Format 2:
  sqs::Attributes settings = {};  // The other attributes that were set (attributes.h).
  Bytes id = {};                  // Tells a FIFO topic from a deleted one of the same name.

  bool is_fifo() const { return sqs::Queue::is_fifo_name(name); }
  Bytes encode() const;
  static Outcome<Topic> decode(const kv::VersionedValue& row);
};

Bytes topic_key(std::string_view name);
std::string topic_arn(const Context& context, std::string_view name);

bool is_topic_name(std::string_view name);
// Returns the name in a topic's ARN; its region and account do not count. Errors: InvalidParameter.
Outcome<std::string> topic_of_arn(std::string_view arn, const std::string& parameter);
// Returns the name of the topic that a parameter of the request refers to.
Outcome<std::string> topic_name_of(const Call& call, const std::string& parameter = "TopicArn");

// The following functions suspend, and fail with the errors of the store.

// Reads a topic without checking rights.
Outcome<std::optional<Topic>> load_topic(const Context& context, const std::string& name,
                                         Deadline deadline);
// Reads a topic and checks the right of the call. Errors: AuthorizationError.
Outcome<std::optional<Topic>> find_topic(const Context& context, const Call& call,
                                         const std::string& name);
// Like find_topic(). Errors: NotFound, too.
Outcome<Topic> read_topic(const Context& context, const Call& call, const std::string& name);
// Calls `change` again if somebody else changed the topic meanwhile.
Outcome<void> change_topic(const Context& context, const Call& call, const std::string& name,
                           const std::function<Outcome<void>(Topic&)>& change);

// Checks the right to list, and returns the rows of the topics from the request's NextToken on.
Outcome<kv::KeyRange> topics_to_list(const Context& context, const Call& call);

}  // namespace keelson::api::sns
