// Tested by tests/core/sqs/rights_test.cc.
#include "core/sqs/rights.h"

#include "core/access/gate.h"

namespace keelson::api::sqs {

namespace {

Outcome<Queue> read_queue_by(const Context& context, const Call& call, const std::string& name,
                             Deadline deadline) {
  Outcome<Queue> queue = context.store.read(name, deadline);
  if (queue) {
    TRY(check_right(context, call, call.right, *queue));
  } else if (queue.error().type == ErrorType::queue_does_not_exist) {
    TRY(check_right(context, call, call.right, arn_of(context, name)));
  }
  return queue;
}

}  // namespace

Outcome<void> check_right(const Context& context, const Call& call, std::string_view action,
                          std::string_view arn, std::string_view policy) {
  if (call.requester == nullptr) return {};
  TRY(const access::Policy* const parsed, context.store.parsed_policy(policy));
  access::Decision decision = call.requester->may(action, arn, parsed);
  if (decision.is_allowed) return {};
  const bool is_unsigned = call.requester->who.caller.kind == access::Caller::Kind::anonymous;
  if (is_unsigned && parsed == nullptr) return missing_signature();
  return Refusal{ErrorType::access_denied, std::move(decision.reason)};
}

Outcome<void> check_right(const Context& context, const Call& call, std::string_view action,
                          const Queue& queue) {
  return check_right(context, call, action, arn_of(context, queue.name), queue.enforced_policy());
}

Outcome<Queue> read_queue(const Context& context, const Call& call, const std::string& name) {
  return read_queue_by(context, call, name, call.deadline);
}

Outcome<Queue> find_queue(const Context& context, const Call& call, const std::string& name,
                          Deadline deadline) {
  Outcome<Queue> queue = context.store.find(name, deadline);
  const bool is_final = queue ? check_right(context, call, call.right, *queue).has_value()
                              : queue.error().type != ErrorType::queue_does_not_exist;
  if (is_final) return queue;
  return read_queue_by(context, call, name, deadline);
}

Outcome<void> check_feed(const Context& context, const access::Identity& who, const Feed& feed) {
  TRY(const access::Policy* const policy, context.store.parsed_policy(feed.target_policy));
  // The messages never leave the cluster, so a policy that demands TLS is satisfied.
  const access::Facts facts{{"aws:securetransport", "true"},
                            {"aws:sourceaccount", std::string(kAccount)},
                            {"aws:sourcearn", feed.source_arn}};
  access::Decision decision =
      access::decide(who, feed.action, feed.target_arn, facts, {.policy = policy});
  if (decision.is_allowed) return {};
  return Refusal{ErrorType::access_denied, std::move(decision.reason)};
}

Outcome<bool> check_feed_of_queue(const Context& context, const access::Identity& who,
                                  const std::string& source_arn, const std::string& name,
                                  Deadline deadline) {
  TRY(const auto queue, if_exists(context.store.read(name, deadline)));
  const std::string_view policy = queue ? queue->enforced_policy() : "";
  TRY(check_feed(context, who, {source_arn, "sqs:SendMessage", arn_of(context, name), policy}));
  return queue.has_value();
}

}  // namespace keelson::api::sqs
