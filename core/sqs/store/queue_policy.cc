// Tested by tests/core/sqs/queue_policy_test.cc and tests/core/sqs/rights_test.cc.
#include "core/sqs/store/queue_policy.h"

#include <algorithm>
#include <boost/json.hpp>

#include "core/access/gate.h"
#include "core/base/text.h"
#include "core/http/json.h"
#include "core/sqs/operations/actions.h"
#include "core/sqs/wire/members.h"

namespace keelson::api::sqs {

namespace {

namespace json = boost::json;

constexpr std::size_t kLabelOctetsMax = 80;

// A list, as a single value may stand alone.
json::array list_of(const json::value* value) {
  if (value == nullptr) return {};
  return value->is_array() ? value->get_array() : json::array{*value};
}

bool has_text(const json::value& statement, std::string_view member, std::string_view text) {
  return statement.is_object() && text_member(statement.get_object(), member) == text;
}

json::object policy_of(const Queue& queue) {
  const auto parsed = parse_json(queue.attribute("Policy"));
  if (parsed && parsed->is_object()) return parsed->get_object();
  return json::object{{"Version", "2012-10-17"}, {"Id", queue.name + "/policy"}};
}

Refusal invalid_label(std::string_view label, std::string_view reason) {
  return invalid_parameter("Value " + std::string(label) +
                           " for parameter Label is invalid. Reason: " + std::string(reason));
}

Outcome<void> check_permission(const std::string& label, const std::vector<std::string>& accounts,
                               const std::vector<std::string>& actions) {
  if (label.empty() || label.size() > kLabelOctetsMax) {
    return invalid_label(label, "It must have 1 to 80 characters.");
  }
  if (accounts.empty()) return missing_parameter("AWSAccountId");
  if (actions.empty()) return missing_parameter("ActionName");
  for (const std::string& account : accounts) {
    if (!account.empty() && account.find_first_not_of("0123456789") == account.npos) continue;
    return invalid_parameter("Value [" + account +
                             "] for parameter PrincipalId is invalid. Reason: Unable to verify.");
  }
  for (const std::string& action : actions) {
    if (action == "*" || find_action(action) != nullptr) continue;
    return invalid_parameter("Value SQS:" + action +
                             " for parameter ActionName is invalid. Reason: There is no such "
                             "action.");
  }
  return {};
}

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

Outcome<access::Policy> parse_policy(std::string_view document) {
  auto parsed = parse_json(document);
  if (!parsed || !parsed->is_object()) {
    return invalid_attribute_value("Policy", "It must be a JSON object.");
  }
  if (json::value* const given = parsed->get_object().if_contains("Statement")) {
    json::array statements = list_of(given);
    if (statements.empty()) return access::Policy();
    for (json::value& value : statements) {
      json::object* const statement = value.if_object();
      if (statement == nullptr || statement->contains("NotResource")) continue;
      statement->emplace("Resource", "*");  // This keeps a Resource that is there.
    }
    *given = std::move(statements);
  }
  auto policy = access::Policy::parse(json::serialize(*parsed), access::Policy::Kind::of_resource);
  if (!policy) return invalid_attribute_value("Policy", policy.error().message + ".");
  return *std::move(policy);
}

Outcome<void> check_policy(std::string_view document, const access::PolicyOwner& owner) {
  TRY(const access::Policy policy, parse_policy(document));
  const auto checked = access::check_new_policy(document, policy, owner);
  if (!checked) return invalid_attribute_value("Policy", checked.error().message + ".");
  return {};
}

Outcome<void> enforce_policy(Queue& queue) {
  queue.enforces_policy = queue.attributes.contains("Policy");
  if (!queue.enforces_policy) return {};
  return check_policy(queue.enforced_policy(), access::PolicyOwner::queue(queue.name));
}

Outcome<void> add_permission(const Context& context, Queue& queue, const std::string& label,
                             const std::vector<std::string>& accounts,
                             const std::vector<std::string>& actions) {
  TRY(check_permission(label, accounts, actions));
  json::object policy = policy_of(queue);
  json::array statements = list_of(member_of(policy, "Statement"));
  json::array principals, named;
  for (const std::string& account : accounts) {
    principals.emplace_back("arn:aws:iam::" + account + ":root");
  }
  for (const std::string& action : actions) named.emplace_back("SQS:" + action);
  for (const json::value& statement : statements) {
    if (has_text(statement, "Sid", label)) return invalid_label(label, "Already exists.");
  }
  statements.push_back(json::object{{"Sid", label},
                                    {"Effect", "Allow"},
                                    {"Principal", json::object{{"AWS", std::move(principals)}}},
                                    {"Action", std::move(named)},
                                    {"Resource", arn_of(context, queue.name)}});
  policy["Statement"] = std::move(statements);
  const bool stays_inactive = queue.attributes.contains("Policy") && !queue.enforces_policy;
  TRY(set_attributes(queue, {{"Policy", json::serialize(policy)}}));
  // The statements that were there are not checked again.
  if (stays_inactive || queue.enforces_policy) return {};
  return enforce_policy(queue);
}

std::string denials_of(const Queue& queue) {
  if (queue.enforced_policy().empty()) return {};
  json::object policy = policy_of(queue);
  json::array denials;
  for (const json::value& statement : list_of(policy.if_contains("Statement"))) {
    if (has_text(statement, "Effect", "Deny")) denials.push_back(statement);
  }
  if (denials.empty()) return {};
  policy["Statement"] = std::move(denials);
  return json::serialize(policy);
}

Outcome<void> remove_permission(Queue& queue, const std::string& label) {
  json::object policy = policy_of(queue);
  json::array left;
  const json::array statements = list_of(member_of(policy, "Statement"));
  for (const json::value& statement : statements) {
    if (!has_text(statement, "Sid", label)) left.push_back(statement);
  }
  if (left.size() == statements.size()) return invalid_label(label, "can't find label.");
  const bool is_last = left.empty();
  policy["Statement"] = std::move(left);
  return set_attributes(queue, {{"Policy", is_last ? "" : json::serialize(policy)}});
}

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
