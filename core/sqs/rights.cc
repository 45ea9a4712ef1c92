// Tested by tests/core/sqs/rights_test.cc.
#include "core/sqs/rights.h"

#include "core/access/facts.h"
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

access::Facts facts_of_action(const Context& context, const Call& call, std::string_view action) {
  access::Facts facts;
  if (action != "sns:Subscribe") return facts;
  if (const auto protocol = call.request.required_text("Protocol")) {
    facts.emplace("sns:protocol", to_lower(*protocol));
  }
  // The ARN is built here, so that another spelling of the queue cannot evade a Deny.
  if (const auto endpoint = call.request.required_text("Endpoint")) {
    const auto queue = queue_of_arn(*endpoint);
    facts.emplace("sns:endpoint", queue ? arn_of(context, *queue) : *endpoint);
  }
  return facts;
}

access::Identity service_of_feed(const Feed& feed) {
  const bool is_bucket = feed.source_arn.starts_with("arn:aws:s3:");
  return {.caller = access::Caller::service(is_bucket ? access::kS3Service : access::kSnsService)};
}

Outcome<access::Decision> decide_feed(const Context& context, const access::Identity& who,
                                      const Feed& feed) {
  TRY(const access::Policy* const policy, context.store.parsed_policy(feed.target_policy));
  access::Facts facts = access::facts_of_time(context.clock.wall_ms());
  // The messages never leave the cluster, so a policy that demands TLS is satisfied.
  facts.emplace("aws:securetransport", "true");
  facts.emplace("aws:sourceaccount", kAccount);
  facts.emplace("aws:sourceowner", kAccount);
  facts.emplace("aws:sourcearn", feed.source_arn);
  return access::decide(who, feed.action, feed.target_arn, facts, {.policy = policy});
}

}  // namespace

Outcome<void> check_right(const Context& context, const Call& call, std::string_view action,
                          std::string_view arn, std::string_view policy) {
  if (call.requester == nullptr) return {};
  TRY(const access::Policy* const parsed, context.store.parsed_policy(policy));
  access::Decision decision =
      call.requester->may(action, arn, parsed, facts_of_action(context, call, action));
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
  TRY(access::Decision of_service, decide_feed(context, service_of_feed(feed), feed));
  TRY(access::Decision of_caller, decide_feed(context, who, feed));
  if (of_service.is_explicit_deny && !of_caller.is_explicit_deny) {
    return Refusal{ErrorType::access_denied, std::move(of_service.reason)};
  }
  if (of_caller.is_allowed || (of_service.is_allowed && !of_caller.is_explicit_deny)) return {};
  return Refusal{ErrorType::access_denied, std::move(of_caller.reason)};
}

Outcome<bool> is_feed_denied(const Context& context, const Feed& feed) {
  if (feed.target_policy.empty()) return false;
  TRY(const access::Decision decision, decide_feed(context, service_of_feed(feed), feed));
  return decision.is_explicit_deny;
}

Outcome<std::optional<Queue>> find_fed_queue(const Context& context, const std::string& source_arn,
                                             const std::string& name, Deadline deadline) {
  for (const bool may_be_cached : {true, false}) {
    TRY(auto queue, if_exists(may_be_cached ? context.store.find(name, deadline)
                                            : context.store.read(name, deadline)));
    if (!queue) break;
    TRY(const bool is_denied,
        is_feed_denied(context, {source_arn, "sqs:SendMessage", arn_of(context, name),
                                 queue->enforced_policy()}));
    if (!is_denied) return queue;
  }
  return std::optional<Queue>();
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
