// Tested by tests/core/sns/topics_test.cc.
#include "core/sns/attributes.h"

#include <algorithm>
#include <boost/json.hpp>

#include "core/aws/characters.h"
#include "core/http/http.h"
#include "core/http/json.h"
#include "core/sqs/store/queue_policy.h"
#include "core/sqs/wire/members.h"

namespace keelson::api::sns {

namespace {

namespace json = boost::json;

constexpr std::size_t kDisplayNameCharactersMax = 100;
constexpr std::size_t kAttributeBytesMax = 30 << 10;  // This is AWS's limit for a topic's policy.

constexpr std::string_view kDefaultDeliveryPolicy =
    R"({"http":{"defaultHealthyRetryPolicy":{"minDelayTarget":20,"maxDelayTarget":20,)"
    R"("numRetries":3,"numMaxDelayRetries":0,"numNoDelayRetries":0,"numMinDelayRetries":0,)"
    R"("backoffFunction":"linear"},"disableSubscriptionOverrides":false,)"
    R"("defaultRequestPolicy":{"headerContentType":"text/plain; charset=UTF-8"}}})";

struct TopicSetting {
  enum class Kind { choice, number, document, role, key };
  std::string_view name;  // A leading "*" stands for the name of a protocol.
  Kind kind;
  std::string_view otherwise = {};  // A choice has this value, or `other`.
  std::string_view other = {};
  std::int64_t least = 0;
  std::int64_t most = 0;
  bool is_for_fifo = false;
};

using Setting = TopicSetting::Kind;
constexpr TopicSetting kTopicSettings[] = {
    {"ContentBasedDeduplication", Setting::choice, "false", "true", 0, 0, true},
    {"FifoThroughputScope", Setting::choice, "Topic", "MessageGroup", 0, 0, true},
    {"MaximumMessageSize", Setting::number, "262144", "", 1024, 1 << 20},
    {"SignatureVersion", Setting::choice, "1", "2"},
    // The rest are reported again, and have no effect.
    {"DeliveryPolicy", Setting::document},
    {"KmsMasterKeyId", Setting::key},
    {"TracingConfig", Setting::choice, "PassThrough", "Active"},
    {"*FailureFeedbackRoleArn", Setting::role},
    {"*SuccessFeedbackRoleArn", Setting::role},
    {"*SuccessFeedbackSampleRate", Setting::number, "0", "", 0, 100},
};

const TopicSetting* find_setting(std::string_view name) {
  std::string pattern(name);
  for (const std::string_view protocol : {"Application", "Firehose", "HTTP", "Lambda", "SQS"}) {
    if (name.starts_with(protocol)) pattern.replace(0, protocol.size(), 1, '*');
  }
  const auto* const found = std::ranges::find(kTopicSettings, pattern, &TopicSetting::name);
  return found == std::end(kTopicSettings) || name.starts_with('*') ? nullptr : found;
}

bool is_empty_document(std::string_view text) {
  const auto parsed = parse_json(text);
  return trim(text).empty() || (parsed && parsed->is_object() && parsed->get_object().empty());
}

Outcome<json::object> parse_document(const std::string& name, std::string_view text) {
  const auto parsed = parse_json(text);
  if (!parsed) return invalid(name + ": failed to parse JSON. " + parsed.error().message);
  if (!parsed->is_object()) return invalid(name + ": must be a JSON object");
  return json::object(parsed->get_object());
}

Refusal invalid_value(const std::string& name, const std::string& value, const std::string& hint) {
  return invalid(name + ": Invalid value [" + value + "]. " + hint);
}

Outcome<void> check_attribute_text(const std::string& name, const std::string& value) {
  if (!sqs::check_characters(value)) return invalid(name + ": contains invalid characters");
  if (name == "FilterPolicy" || value.size() <= kAttributeBytesMax) return {};
  return invalid(name + ": must not be longer than 30 KiB");
}

// Returns the value as it is stored.
Outcome<std::string> valid_setting(const TopicSetting& setting, const std::string& name,
                                   const std::string& value) {
  switch (setting.kind) {
    case Setting::choice:
      for (const std::string_view choice : {setting.otherwise, setting.other}) {
        if (equal_without_case(trim(value), choice)) return std::string(choice);
      }
      return invalid_value(
          name, value,
          "Must be " + std::string(setting.other) + " or " + std::string(setting.otherwise) + ".");
    case Setting::number: {
      const std::int64_t number = sqs::parse_whole_number(value).value_or(-1);
      if (number >= setting.least && number <= setting.most) return std::to_string(number);
      return invalid_value(name, value,
                           "Must be an integer from " + std::to_string(setting.least) + " to " +
                               std::to_string(setting.most) + ".");
    }
    case Setting::document:
      TRY(parse_document(name, value));
      break;
    case Setting::role:
      if (!value.starts_with("arn:")) return invalid_value(name, value, "Must be a role's ARN.");
      break;
    case Setting::key:
      // As for queues, only the key that AWS manages can be confirmed. It may come as an ARN.
      if (value.substr(value.rfind(':') + 1) == "alias/aws/sns") break;
      return not_supported("Encryption with " + name + "=" + value);
  }
  return std::string(value);
}

Outcome<void> set_topic_attribute(Topic& topic, const std::string& name, const std::string& value) {
  if (name == "DisplayName") {
    if (count_characters(value) > kDisplayNameCharactersMax) return invalid("DisplayName");
    topic.display_name = value;
  } else if (name == "Policy") {
    if (!value.empty()) TRY(sqs::check_policy(value, access::PolicyOwner::topic(topic.name)));
    topic.policy = value;
  } else if (name == "ArchivePolicy") {
    if (!is_empty_document(value)) return not_supported(name);
  } else if (const TopicSetting* const setting = find_setting(name); setting == nullptr) {
    return invalid("AttributeName");
  } else if (trim(value).empty()) {
    topic.settings.erase(name);
  } else {
    TRY(const std::string valid, valid_setting(*setting, name, value));
    if (setting->is_for_fifo && !topic.is_fifo()) {
      if (valid == setting->otherwise) return {};
      return invalid(name + " can only be set for FIFO topics");
    }
    topic.settings[name] = valid;
  }
  return {};
}

Outcome<void> set_redrive_policy(Subscription& subscription, const std::string& value) {
  subscription.redrive_policy.clear();
  if (is_empty_document(value)) return {};
  TRY(parse_document("RedrivePolicy", value));
  subscription.redrive_policy = value;
  const std::string queue = subscription.dead_letter_queue();
  if (queue.empty()) return invalid("RedrivePolicy: deadLetterTargetArn is an invalid arn");
  const bool is_fifo = sqs::Queue::is_fifo_name(subscription.queue);
  if (sqs::Queue::is_fifo_name(queue) == is_fifo) return {};
  return invalid(is_fifo ? "RedrivePolicy: must use a FIFO queue as DLQ for a FIFO Subscription to "
                           "a FIFO Topic."
                         : "RedrivePolicy: must use a standard queue as DLQ for a standard queue.");
}

Outcome<void> set_subscription_attribute(Subscription& subscription, const std::string& name,
                                         const std::string& value) {
  if (name == "RawMessageDelivery") {
    const auto flag = sqs::parse_flag(value);
    if (!flag) return invalid_value(name, value, "Must be true or false.");
    subscription.is_raw = *flag;
  } else if (name == "FilterPolicy") {
    subscription.filter_policy = is_empty_document(value) ? "" : value;
  } else if (name == "FilterPolicyScope") {
    if (!value.empty() && value != "MessageAttributes" && value != "MessageBody") {
      return invalid_value(name, value, "Please use either MessageBody or MessageAttributes");
    }
    subscription.scope = value == "MessageBody" ? FilterScope::body : FilterScope::attributes;
  } else if (name == "RedrivePolicy") {
    return set_redrive_policy(subscription, value);
  } else if (name == "DeliveryPolicy") {
    subscription.delivery_policy = is_empty_document(value) ? "" : value;
    if (!subscription.delivery_policy.empty()) TRY(parse_document(name, value));
  } else if (name != "ReplayPolicy" && name != "SubscriptionRoleArn") {
    return invalid("AttributeName");
  } else if (!is_empty_document(value)) {
    return not_supported(name);
  }
  return {};
}

// Overrides the members of `base`, at any depth.
void overlay(json::object& base, const json::object& changes) {
  for (const auto& member : changes) {
    json::value& old = base[member.key()];
    if (old.is_object() && member.value().is_object()) {
      overlay(old.get_object(), member.value().get_object());
    } else if (!member.value().is_null()) {
      old = member.value();
    }
  }
}

}  // namespace

std::string topic_attribute(const Topic& topic, std::string_view name) {
  const auto found = topic.settings.find(name);
  return std::string(found == topic.settings.end() ? find_setting(name)->otherwise
                                                   : std::string_view(found->second));
}

std::string topic_policy(const Topic& topic, const std::string& arn) {
  if (!topic.policy.empty()) return topic.policy;
  return R"({"Version":"2008-10-17","Id":"__default_policy_ID","Statement":[)"
         R"({"Sid":"__default_statement_ID","Effect":"Allow","Principal":{"AWS":"*"},"Action":[)"
         R"("SNS:GetTopicAttributes","SNS:SetTopicAttributes","SNS:AddPermission",)"
         R"("SNS:RemovePermission","SNS:DeleteTopic","SNS:Subscribe",)"
         R"("SNS:ListSubscriptionsByTopic","SNS:Publish"],"Resource":)" +
         json_quote(arn) + R"(,"Condition":{"StringEquals":{"AWS:SourceOwner":)" +
         json_quote(sqs::kAccount) + "}}}]}";
}

sqs::Attributes describe_topic(const Topic& topic, const std::string& arn) {
  json::object delivery = *parse_document("", kDefaultDeliveryPolicy);
  if (const auto own = parse_document("", topic_attribute(topic, "DeliveryPolicy"))) {
    overlay(delivery, *own);
  }
  sqs::Attributes all = topic.settings;
  all["TopicArn"] = arn;
  all["Owner"] = sqs::kAccount;
  all["DisplayName"] = topic.display_name;
  all["Policy"] = topic_policy(topic, arn);
  all["EffectiveDeliveryPolicy"] = json::serialize(delivery);
  all["SubscriptionsConfirmed"] = std::to_string(topic.subscriptions.size());
  all.emplace("SubscriptionsPending", "0");
  all.emplace("SubscriptionsDeleted", "0");
  if (topic.is_fifo()) {
    all.emplace("FifoTopic", "true");
    all.emplace("ContentBasedDeduplication", "false");
  }
  return all;
}

Outcome<void> set_attributes(Topic& topic, const NamedValues& attributes) {
  for (const auto& [name, value] : attributes) {
    TRY(check_attribute_text(name, value));
    TRY(set_topic_attribute(topic, name, value));
  }
  return {};
}

Outcome<void> set_attributes(Subscription& subscription, const NamedValues& attributes) {
  for (const auto& [name, value] : attributes) {
    TRY(check_attribute_text(name, value));
    TRY(set_subscription_attribute(subscription, name, value));
  }
  // A policy and its scope must fit each other, whichever of them was set.
  const bool sets_filter =
      attributes.contains("FilterPolicy") || attributes.contains("FilterPolicyScope");
  if (!sets_filter || subscription.filter_policy.empty()) return {};
  return validate_filter_policy(subscription.filter_policy, subscription.scope);
}

Outcome<NamedValues> attribute_to_set(const Call& call) {
  TRY(const std::string name, call.request.required_text("AttributeName"));
  TRY(const auto value, call.request.text("AttributeValue"));
  return NamedValues{{name, value.value_or("")}};
}

}  // namespace keelson::api::sns
