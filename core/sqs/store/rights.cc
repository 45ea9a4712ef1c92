// Tested by tests/core/sqs/rights_test.cc.
#include "core/sqs/store/rights.h"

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

}  // namespace keelson::api::sqs
