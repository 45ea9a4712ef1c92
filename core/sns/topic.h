// Topic: one row that holds a topic with all its subscriptions.
//
//   spread "sns/topic/" name      in the spread of "sns"
//
// Topics are served by the SQS listener, and share its context, requests and refusals.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "core/kv/key_range.h"
#include "core/sqs/call.h"

namespace keelson::api::sns {

using sqs::Answer;
using sqs::Call;
using sqs::Context;
using sqs::invalid_parameter;
using sqs::Outcome;

struct Subscription {
  std::string endpoint = {};  // The ARN of a queue, as the client wrote it.
  std::string queue = {};
  bool is_raw = false;
  std::string filter_policy = {};  // Empty: all messages pass.

  bool operator==(const Subscription&) const = default;
};

struct Topic {
  std::string name = {};
  std::string display_name = {};
  std::string policy = {};
  sqs::Attributes tags = {};
  std::map<std::string, Subscription> subscriptions = {};  // By id.
  std::uint64_t version = 0;                               // The version of the row.

  Bytes encode() const;
  static Outcome<Topic> decode(const kv::VersionedValue& row);
};

Bytes topic_key(std::string_view name);
std::string topic_arn(const Context& context, std::string_view name);

// Errors: InvalidParameter.
Outcome<void> validate_topic_name(std::string_view name);
// Returns the name in a topic's ARN; its region and account do not count. Errors: InvalidParameter.
Outcome<std::string> topic_of_arn(std::string_view arn);
// Returns the name of the topic that a parameter of the request refers to.
Outcome<std::string> topic_name_of(const Call& call, std::string_view parameter = "TopicArn");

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
