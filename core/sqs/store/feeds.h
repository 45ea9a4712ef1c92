// Feeds: buckets and topics that send to a queue or topic without further requests.
//
// Each delivery is authorized by the policies of that moment:
//
//   1. A Deny of the source's service in the target's policy refuses.
//   2. An Allow of that service there admits, as at AWS.
//   3. A policy that allows other sources, but not this one, refuses.
//   4. Otherwise the feed's owner, who set it up, must be allowed to send. Root always is.
//
// Policies see the source as aws:SourceArn.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "core/sqs/store/queue_policy.h"

namespace keelson::api::sqs {

// An owner is stored as the name of a user, or as "" for root. This suffix says that the owner's
// permissions do not count, because the session that set the feed up did not have them.
inline constexpr char kWithoutPermissions = '/';

// Returns the name of the user, or "" for root.
std::string_view user_of_owner(std::string_view owner);

// Whether a feed may be set up before it may deliver. An explicit Deny refuses in any case.
enum class Admission { must_deliver, may_wait };

// The result refers to `queue`, which is empty if the queue does not exist.
Feed feed_of_queue(const Context& context, const std::string& source_arn, const std::string& name,
                   const std::optional<Queue>& queue);

// Checks that the caller may set the feed up, and returns its owner. Errors: AccessDenied.
Outcome<std::string> admit_feed(const Context& context, const access::Identity& who,
                                const Feed& feed, Admission admission);

// Authorizes one delivery. Suspends. Errors: those of the store.
Outcome<bool> may_deliver(const Context& context, const Feed& feed, const std::string& owner,
                          Deadline deadline);

}  // namespace keelson::api::sqs
