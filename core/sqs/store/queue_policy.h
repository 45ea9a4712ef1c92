// The attribute Policy, the permissions that are statements of it, and their enforcement.
//
// Earlier releases stored a policy and promised that it decides nothing. Enforcing such a policy
// after an upgrade could open a queue to everyone or lock its clients out, so it has no effect
// until a client sets it again (Queue::enforces_policy).
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/access/policy_check.h"
#include "core/sqs/store/call.h"

namespace keelson::access {
struct Identity;
}

namespace keelson::api::sqs {

// Parses the policy of a queue or topic. Unlike a bucket's it may have no statements, and a
// statement may omit its Resource. Errors: InvalidAttributeValue, which names the cause.
Outcome<access::Policy> parse_policy(std::string_view document);

// Checks a policy that a client is setting (core/access/policy_check.h). Errors: as above.
Outcome<void> check_policy(std::string_view document, const access::PolicyOwner& owner);

// Puts the policy that a client has just set into force. Errors: InvalidAttributeValue.
Outcome<void> enforce_policy(Queue& queue);

// Both leave the policy of an earlier release without effect. Errors: InvalidParameterValue,
// MissingParameter, those of enforce_policy().
Outcome<void> add_permission(const Context& context, Queue& queue, const std::string& label,
                             const std::vector<std::string>& accounts,
                             const std::vector<std::string>& actions);
Outcome<void> remove_permission(Queue& queue, const std::string& label);
// Returns the enforced policy without its Allow statements, or "" if it denies nothing.
std::string denials_of(const Queue& queue);

// Access control for queues. Every action gets its queue from read_queue() or find_queue(), which
// ask core/access whether the caller may act on it. Rights are checked before existence.
//
// A new policy binds every request that begins after its answer. An action that uses a cached queue
// writes on condition that the queue is unchanged, and otherwise comes back here.

// Checks the right `action` ("sqs:SendMessage") on an ARN. `policy` is the document of the
// resource, or "". Errors: AccessDenied; MissingAuthenticationToken if the request is unsigned and
// there is no policy.
Outcome<void> check_right(const Context& context, const Call& call, std::string_view action,
                          std::string_view arn, std::string_view policy = {});
Outcome<void> check_right(const Context& context, const Call& call, std::string_view action,
                          const Queue& queue);

// Reads the queue and checks the right of the call. Suspends. Errors: those of check_right(),
// QueueDoesNotExist, those of the store.
Outcome<Queue> read_queue(const Context& context, const Call& call, const std::string& name);
// Like read_queue(), but may return the cached queue. A cached policy never refuses a request.
Outcome<Queue> find_queue(const Context& context, const Call& call, const std::string& name,
                          Deadline deadline);

// A bucket or topic that sends to a queue or topic without further requests. feeds.h has the rules.
struct Feed {
  std::string source_arn;
  std::string_view action;  // "sqs:SendMessage" or "sns:Publish".
  std::string target_arn;
  std::string_view target_policy;
};

// Checks that the caller may set the feed up, and that it may deliver now. Errors: AccessDenied.
Outcome<void> check_feed(const Context& context, const access::Identity& who, const Feed& feed);
// Checks a feed into the named queue, and returns whether the queue exists. Suspends.
Outcome<bool> check_feed_of_queue(const Context& context, const access::Identity& who,
                                  const std::string& source_arn, const std::string& name,
                                  Deadline deadline);

// Returns the queue that a feed delivers to; nothing if the queue is missing or refuses the feed.
// The queue may be a cached one, but a cached policy never refuses. Suspends.
Outcome<std::optional<Queue>> find_fed_queue(const Context& context, const std::string& source_arn,
                                             const std::string& name, Deadline deadline,
                                             const std::string& owner = {});

}  // namespace keelson::api::sqs
