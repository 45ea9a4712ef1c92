// The actions on topics and their tags. Tested by tests/core/sns/topics_test.cc.
#include <boost/json.hpp>

#include "core/aws/characters.h"
#include "core/aws/digest.h"
#include "core/aws/setting_rule.h"
#include "core/sns/actions.h"
#include "core/sqs/message_attributes.h"
#include "core/sqs/queue_policy.h"
#include "core/sqs/rights.h"

namespace keelson::api::sns {

namespace {

namespace json = boost::json;

constexpr std::size_t kTopicsPerPage = 100;
constexpr std::size_t kDisplayNameCharactersMax = 100;
constexpr std::size_t kTopicPolicyBytesMax = 30 << 10;
// Clients expect that every topic has a policy.
constexpr const char* kEmptyPolicy = R"({"Version":"2012-10-17","Statement":[]})";

// Tools send these defaults of features that are not supported.
constexpr std::string_view kNoTracing[] = {"PassThrough"};
constexpr SettingRule kDefaults[] = {{"FifoTopic", kSwitchedOff},
                                     {"ContentBasedDeduplication", kSwitchedOff},
                                     {"TracingConfig", kNoTracing}};

bool asks_for_nothing(const std::string& name, const std::string& value) {
  return value.empty() || treat(kDefaults, name, value) == Treatment::accept ||
         (name.ends_with("FeedbackSampleRate") && value == "0");
}

Outcome<void> set_attributes(Topic& topic, const std::map<std::string, std::string>& attributes) {
  for (const auto& [name, value] : attributes) {
    TRY(sqs::check_characters(value));
    if (name == "DisplayName") {
      if (count_characters(value) > kDisplayNameCharactersMax) {
        return invalid_parameter("The DisplayName is longer than 100 characters.");
      }
      topic.display_name = value;
    } else if (name == "Policy") {
      if (value.size() > kTopicPolicyBytesMax) {
        return invalid_parameter("The Policy is longer than 30 KiB.");
      }
      if (!value.empty()) TRY(sqs::check_policy(value, access::PolicyOwner::topic(topic.name)));
      topic.policy = value;
    } else if (!asks_for_nothing(name, value)) {
      return unsupported_attribute(name, value);
    }
  }
  return {};
}

}  // namespace

Outcome<std::map<std::string, std::string>> attribute_to_set(const Call& call) {
  // The parser of forms takes AttributeName for a list, which it is in SQS.
  TRY(const auto names, call.request.texts("AttributeNames"));
  if (names.size() != 1) return sqs::missing_parameter("AttributeName");
  TRY(const auto value, call.request.text("AttributeValue"));
  return std::map<std::string, std::string>{{names.front(), value.value_or("")}};
}

sqs::Refusal unsupported_attribute(const std::string& name, const std::string& value) {
  return invalid_parameter("The attribute " + name + "=" + value +
                           " is not supported. Nothing was changed.");
}

// Creating a topic again succeeds if the request would change nothing.
Answer create_topic(const Context& context, const Call& call) {
  TRY(const std::string name, call.request.required_text("Name"));
  TRY(validate_topic_name(name));
  TRY(const auto attributes, call.request.text_map("Attributes"));
  TRY(const auto tags, call.request.text_map("Tags"));
  if (call.request.has("DataProtectionPolicy")) {
    return invalid_parameter("The parameter DataProtectionPolicy is not supported.");
  }
  const std::string arn = topic_arn(context, name);
  while (true) {  // The store ends the attempts at the deadline.
    TRY(const auto existing, find_topic(context, call, name));
    Topic topic = existing.value_or(Topic{.name = name});
    TRY(set_attributes(topic, attributes));
    TRY(sqs::set_tags(topic.tags, tags));
    if (existing && existing->encode() == topic.encode()) break;
    if (existing)
      return invalid_parameter("Topic already exists with different attributes or tags.");
    if (!tags.empty()) TRY(sqs::check_right(context, call, "sns:TagResource", arn));
    TRY(sqs::check_upgraded(context, "topics"));
    kv::Batch batch{.conditions = {is_absent(topic_key(name))},
                    .mutations = {{topic_key(name), topic.encode()}}};
    TRY(const auto outcome, context.store.execute(std::move(batch), call.deadline));
    if (outcome.applied) break;
  }
  return json::object{{"TopicArn", arn}};
}

// Deleting a topic that does not exist succeeds, as at AWS.
Answer delete_topic(const Context& context, const Call& call) {
  TRY(const std::string name, topic_name_of(call));
  TRY(const auto topic, find_topic(context, call, name));
  const kv::Batch batch{.mutations = {{topic_key(name), std::nullopt}}};
  if (topic) TRY(context.store.execute(batch, call.deadline));
  return json::object();
}

Answer list_topics(const Context& context, const Call& call) {
  TRY(const kv::KeyRange range, topics_to_list(context, call));
  const kv::ScanRequest request{range.from, range.to, kTopicsPerPage, /*value_octets=*/0};
  TRY(const kv::ScanReply reply, context.store.scan_some(request, call.deadline));
  json::array topics;
  for (const kv::ScannedRow& row : reply.rows) {
    const std::string name = row.key.substr(topic_key({}).size());
    topics.push_back(json::object{{"TopicArn", topic_arn(context, name)}});
  }
  json::object answer{{"Topics", std::move(topics)}};
  if (reply.covered_to != range.to) answer["NextToken"] = base64_encode(reply.covered_to);
  return answer;
}

Answer get_topic_attributes(const Context& context, const Call& call) {
  TRY(const std::string name, topic_name_of(call));
  TRY(const Topic topic, read_topic(context, call, name));
  json::object attributes{{"TopicArn", topic_arn(context, name)},
                          {"Owner", std::string(sqs::kAccount)},
                          {"DisplayName", topic.display_name},
                          {"Policy", topic.policy.empty() ? kEmptyPolicy : topic.policy},
                          {"SubscriptionsConfirmed", topic.subscriptions.size()},
                          {"SubscriptionsPending", 0},
                          {"SubscriptionsDeleted", 0}};
  return json::object{{"Attributes", std::move(attributes)}};
}

Answer set_topic_attributes(const Context& context, const Call& call) {
  TRY(const std::string name, topic_name_of(call));
  TRY(const auto attribute, attribute_to_set(call));
  TRY(change_topic(context, call, name,
                   [&](Topic& topic) { return set_attributes(topic, attribute); }));
  return json::object();
}

Answer list_tags_for_resource(const Context& context, const Call& call) {
  TRY(const std::string name, topic_name_of(call, "ResourceArn"));
  TRY(const Topic topic, read_topic(context, call, name));
  json::array tags;
  for (const auto& [key, value] : topic.tags) tags.push_back({{"Key", key}, {"Value", value}});
  return json::object{{"Tags", std::move(tags)}};
}

Answer tag_resource(const Context& context, const Call& call) {
  TRY(const std::string name, topic_name_of(call, "ResourceArn"));
  TRY(const auto tags, call.request.text_map("Tags"));
  TRY(change_topic(context, call, name,
                   [&](Topic& topic) { return sqs::set_tags(topic.tags, tags); }));
  return json::object();
}

Answer untag_resource(const Context& context, const Call& call) {
  TRY(const std::string name, topic_name_of(call, "ResourceArn"));
  TRY(const auto keys, call.request.texts("TagKeys"));
  TRY(change_topic(context, call, name, [&](Topic& topic) -> Outcome<void> {
    for (const std::string& key : keys) topic.tags.erase(key);
    return {};
  }));
  return json::object();
}

}  // namespace keelson::api::sns
