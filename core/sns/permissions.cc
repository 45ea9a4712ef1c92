// AddPermission and RemovePermission, which edit a topic's policy. Tested by
// tests/core/sns/topics_test.cc.
#include <algorithm>
#include <boost/json.hpp>

#include "core/aws/characters.h"
#include "core/http/json.h"
#include "core/sns/actions.h"
#include "core/sns/attributes.h"
#include "core/sqs/wire/documents.h"

namespace keelson::api::sns {

namespace {

namespace json = boost::json;

constexpr std::string_view kGrantableActions[] = {"AddPermission",
                                                  "DeleteTopic",
                                                  "GetTopicAttributes",
                                                  "ListSubscriptionsByTopic",
                                                  "Publish",
                                                  "RemovePermission",
                                                  "Receive",
                                                  "SetTopicAttributes",
                                                  "Subscribe"};

// AWS writes a list of one element as that element.
json::value shortest(json::array list) {
  return list.size() == 1 ? std::move(list[0]) : json::value(std::move(list));
}

// Adds the statement under the request's Label. Without one, it removes what has that label.
Answer edit_statements(const Context& context, const Call& call,
                       const std::optional<json::object>& added) {
  TRY(const std::string name, topic_name_of(call));
  TRY(const std::string label, call.request.required_text("Label"));
  const std::string arn = topic_arn(context, name);
  const auto edit = [&](Topic& topic) -> Outcome<void> {
    json::object policy = parse_json(topic_policy(topic, arn))->get_object();
    const json::value old = policy["Statement"];
    const json::array before = old.is_array() ? old.get_array() : json::array(1, old);
    json::array after;
    for (const json::value& statement : before) {
      if (sqs::text_member(statement.get_object(), "Sid") != label) after.push_back(statement);
    }
    const bool was_there = after.size() < before.size();
    if (!added && !was_there) return {};
    if (added && was_there) return invalid("Statement already exists");
    if (added) {
      json::object statement = *added;
      statement["Sid"] = label;
      statement["Resource"] = arn;
      after.emplace_back(std::move(statement));
    }
    policy["Statement"] = std::move(after);
    return set_attributes(topic, {{"Policy", json::serialize(policy)}});
  };
  TRY(change_topic(context, call, name, edit));
  return json::object();
}

}  // namespace

Answer add_permission(const Context& context, const Call& call) {
  TRY(const auto accounts, call.request.texts("AWSAccountId"));
  TRY(const auto actions, call.request.texts("ActionName"));
  if (accounts.empty()) return sqs::missing_parameter("AWSAccountId");
  if (actions.empty()) return sqs::missing_parameter("ActionName");
  json::array principals;
  for (const std::string& account : accounts) {
    if (account.size() != sqs::kAccount.size() || !std::ranges::all_of(account, is_digit)) {
      return invalid("AWSAccountId Reason: an account's id has 12 digits");
    }
    principals.emplace_back("arn:aws:iam::" + account + ":root");
  }
  json::array granted;
  for (const std::string& action : actions) {
    if (std::ranges::count(kGrantableActions, action) == 0) {
      return invalid("Policy statement action out of service scope!");
    }
    granted.emplace_back("SNS:" + action);
  }
  json::object statement;
  statement["Effect"] = "Allow";
  statement["Principal"].emplace_object()["AWS"] = shortest(std::move(principals));
  statement["Action"] = shortest(std::move(granted));
  return edit_statements(context, call, statement);
}

Answer remove_permission(const Context& context, const Call& call) {
  return edit_statements(context, call, std::nullopt);
}

}  // namespace keelson::api::sns
