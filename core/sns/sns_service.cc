// Tested by tests/core/sns/topics_test.cc.
#include "core/sns/sns_service.h"

#include <algorithm>
#include <boost/json.hpp>

#include "core/http/xml.h"
#include "core/sns/actions.h"
#include "core/sns/fan_out.h"

namespace keelson::api::sns {

namespace {

namespace json = boost::json;

constexpr std::string_view kNamespace = "http://sns.amazonaws.com/doc/2010-03-31/";

constexpr sqs::NamedAction kActions[] = {
    {"AddPermission", add_permission, false},
    {"ConfirmSubscription", confirm_subscription},
    {"CreateTopic", create_topic},
    {"DeleteTopic", delete_topic, false},
    {"GetDataProtectionPolicy", get_data_protection_policy},
    {"GetSubscriptionAttributes", get_subscription_attributes},
    {"GetTopicAttributes", get_topic_attributes},
    {"ListSubscriptions", list_subscriptions},
    {"ListSubscriptionsByTopic", list_subscriptions_by_topic},
    {"ListTagsForResource", list_tags_for_resource},
    {"ListTopics", list_topics},
    {"Publish", publish},
    {"PublishBatch", publish_batch},
    {"PutDataProtectionPolicy", put_data_protection_policy, false},
    {"RemovePermission", remove_permission, false},
    {"SetSubscriptionAttributes", set_subscription_attributes, false},
    {"SetTopicAttributes", set_topic_attributes, false},
    {"Subscribe", subscribe},
    {"TagResource", tag_resource},
    {"Unsubscribe", unsubscribe, false},
    {"UntagResource", untag_resource},
};

// SNS has the statuses of SQS, but other codes.
std::string code_of(sqs::ErrorType type, std::string_view action) {
  switch (type) {
    case ErrorType::access_denied:
      return "AuthorizationError";
    case ErrorType::resource_not_found:
      return action.ends_with("Resource") ? "ResourceNotFound" : "NotFound";
    case ErrorType::over_limit:
      return "SubscriptionLimitExceeded";
    case ErrorType::internal_failure:
      return "InternalError";
    case ErrorType::invalid_attribute_value:
    case ErrorType::invalid_message_contents:
    case ErrorType::invalid_parameter_value:
    case ErrorType::missing_parameter:
      return "InvalidParameter";
    default:
      break;
  }
  const std::string code = sqs::words_of(type).code;
  return code.substr(code.rfind('.') + 1);  // This drops "AWS.SimpleQueueService.".
}

void write_element(XmlWriter& xml, std::string_view name, const json::value& value) {
  if (value.is_string()) return xml.add(name, std::string_view(value.get_string()));
  if (value.is_primitive()) return xml.add(name, json::serialize(value));
  xml.begin(name);
  if (value.is_array()) {
    for (const json::value& each : value.get_array()) write_element(xml, "member", each);
  } else if (name == "Attributes") {
    for (const auto& [key, each] : value.get_object()) {
      write_element(xml, "entry", {{"key", key}, {"value", each}});
    }
  } else {
    for (const auto& [key, each] : value.get_object()) write_element(xml, key, each);
  }
  xml.end();
}

}  // namespace

const sqs::NamedAction* SnsService::find_action(std::string_view name) const {
  const auto* const found = std::ranges::find(kActions, name, &sqs::NamedAction::name);
  return found == std::end(kActions) ? nullptr : found;
}

Outcome<bool> SnsService::finish_publications(const Context& context) const {
  return finish_abandoned(context);
}

HttpResponse SnsService::respond(std::string_view action, const sqs::Answer& answer,
                                 const std::string& request_id) const {
  HttpResponse response{
      .headers = {{"Content-Type", "text/xml"}, {"x-amzn-RequestId", request_id}}};
  XmlWriter xml(std::string(answer ? action : "Error") + "Response", kNamespace);
  if (answer) {
    if (find_action(action)->has_result)
      write_element(xml, std::string(action) + "Result", *answer);
    write_element(xml, "ResponseMetadata", json::object{{"RequestId", request_id}});
  } else {
    const sqs::ErrorWords words = sqs::words_of(answer.error().type);
    response.status = words.status;
    write_element(xml, "Error",
                  {{"Type", words.is_senders ? "Sender" : "Receiver"},
                   {"Code", code_of(answer.error().type, action)},
                   {"Message", answer.error().message}});
    xml.add("RequestId", request_id);
  }
  response.body = xml.finish();
  return response;
}

}  // namespace keelson::api::sns
