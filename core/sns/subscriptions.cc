// The actions on subscriptions. Their rights are checked on the topic. Tested by
// tests/core/sns/topics_test.cc.
#include <boost/json.hpp>

#include "core/access/gate.h"
#include "core/aws/digest.h"
#include "core/sns/actions.h"
#include "core/sns/filter_policy.h"
#include "core/sqs/delivery.h"
#include "core/sqs/rights.h"
#include "core/sqs/values.h"

namespace keelson::api::sns {

namespace {

namespace json = boost::json;

// This is the limit for one topic, and the size of a page.
constexpr std::size_t kSubscriptionsMax = 100;
constexpr std::size_t kEndpointBytesMax = 256;

// The ARN of a subscription is that of its topic, a colon and its id.
struct SubscriptionName {
  std::string topic;
  std::string id;
};

Outcome<SubscriptionName> subscription_name_of(const Call& call) {
  TRY(const std::string arn, call.request.required_text("SubscriptionArn"));
  const std::size_t colon = arn.rfind(':');
  const auto topic = topic_of_arn(arn.substr(0, colon));
  if (!topic) return invalid_parameter("\"" + arn + "\" is not the ARN of a subscription.");
  return SubscriptionName{*topic, arn.substr(colon + 1)};
}

Outcome<Subscription*> find_subscription(Topic& topic, const std::string& id) {
  const auto found = topic.subscriptions.find(id);
  if (found != topic.subscriptions.end()) return &found->second;
  return sqs::Refusal{sqs::ErrorType::resource_not_found, "Subscription does not exist: " + id};
}

Outcome<void> set_attributes(Subscription& subscription,
                             const std::map<std::string, std::string>& attributes) {
  for (const auto& [name, value] : attributes) {
    if (name == "RawMessageDelivery") {
      const auto flag = sqs::parse_flag(value);
      if (!flag) return invalid_parameter("RawMessageDelivery must be true or false.");
      subscription.is_raw = *flag;
    } else if (name == "FilterPolicy") {
      TRY(const FilterPolicy policy, FilterPolicy::parse(value));
      subscription.filter_policy = policy.is_empty() ? "" : value;
    } else if (!value.empty() && (name != "FilterPolicyScope" || value != "MessageAttributes")) {
      return unsupported_attribute(name, value);
    }
  }
  return {};
}

Outcome<Subscription> asked_subscription(const Call& call) {
  TRY(const std::string protocol, call.request.required_text("Protocol"));
  if (!equal_without_case(protocol, "sqs")) {
    return invalid_parameter("The protocol " + protocol + " is not supported; only sqs is.");
  }
  Subscription subscription;
  TRY(subscription.endpoint, call.request.required_text("Endpoint"));
  if (subscription.endpoint.size() > kEndpointBytesMax) {
    return invalid_parameter("The Endpoint is longer than 256 bytes.");
  }
  TRY(sqs::check_characters(subscription.endpoint));
  TRY(subscription.queue, sqs::queue_of_arn(subscription.endpoint));
  if (sqs::Queue::is_fifo_name(subscription.queue)) {
    return invalid_parameter("A FIFO queue cannot subscribe to a standard topic.");
  }
  return subscription;
}

Outcome<void> check_endpoint(const Context& context, const Call& call, const Topic& topic,
                             const std::string& name) {
  CHECK(call.requester != nullptr);
  TRY(const bool is_there,
      sqs::check_feed_of_queue(context, call.requester->who, topic_arn(context, topic.name), name,
                               call.deadline));
  if (is_there) return {};
  return invalid_parameter("The queue " + name + " does not exist.");
}

json::object describe(const Context& context, const Topic& topic, const std::string& id) {
  const std::string arn = topic_arn(context, topic.name);
  return {{"SubscriptionArn", arn + ":" + id},
          {"Owner", std::string(sqs::kAccount)},
          {"Protocol", "sqs"},
          {"Endpoint", topic.subscriptions.at(id).endpoint},
          {"TopicArn", arn}};
}

void add_subscriptions(const Context& context, const Topic& topic, json::array& list) {
  for (const auto& entry : topic.subscriptions)
    list.push_back(describe(context, topic, entry.first));
}

}  // namespace

// Subscribing a queue again returns its subscription, if the request would change nothing.
Answer subscribe(const Context& context, const Call& call) {
  TRY(const std::string name, topic_name_of(call));
  TRY(const auto attributes, call.request.text_map("Attributes"));
  TRY(Subscription asked, asked_subscription(call));
  TRY(set_attributes(asked, attributes));
  std::string id;
  const auto add = [&](Topic& topic) -> Outcome<void> {
    TRY(check_endpoint(context, call, topic, asked.queue));
    for (const auto& [known_id, known] : topic.subscriptions) {
      if (known.queue != asked.queue) continue;
      id = known_id;
      Subscription changed = known;
      TRY(set_attributes(changed, attributes));
      if (changed == known) return {};
      return invalid_parameter("Subscription already exists with different attributes.");
    }
    if (topic.subscriptions.size() == kSubscriptionsMax) {
      return sqs::Refusal{sqs::ErrorType::over_limit, "A topic has at most 100 subscriptions."};
    }
    id = sqs::to_uuid(sqs::as_uuid(context.store.new_identifier()));
    topic.subscriptions.emplace(id, asked);
    return {};
  };
  TRY(change_topic(context, call, name, add));
  return json::object{{"SubscriptionArn", topic_arn(context, name) + ":" + id}};
}

// Ending a subscription that does not exist succeeds, so a client may repeat the request.
Answer unsubscribe(const Context& context, const Call& call) {
  TRY(const SubscriptionName name, subscription_name_of(call));
  const auto done = change_topic(context, call, name.topic, [&](Topic& topic) -> Outcome<void> {
    topic.subscriptions.erase(name.id);
    return {};
  });
  if (!done && done.error().type != sqs::ErrorType::resource_not_found) return done.error();
  return json::object();
}

// A page ends between two topics, and after 100 topics at the latest.
Answer list_subscriptions(const Context& context, const Call& call) {
  TRY(kv::KeyRange range, topics_to_list(context, call));
  json::array list;
  for (std::size_t topics = 0; topics < kSubscriptionsMax && range.from < range.to; ++topics) {
    TRY(const auto reply, context.store.scan({range.from, range.to}, call.deadline));
    if (!reply.rows.empty()) {
      TRY(const Topic topic, Topic::decode(reply.rows.front().value));
      if (list.size() + topic.subscriptions.size() > kSubscriptionsMax) break;
      add_subscriptions(context, topic, list);
    }
    range.from = reply.covered_to;
  }
  json::object answer{{"Subscriptions", std::move(list)}};
  if (range.from < range.to) answer["NextToken"] = base64_encode(range.from);
  return answer;
}

Answer list_subscriptions_by_topic(const Context& context, const Call& call) {
  TRY(const std::string name, topic_name_of(call));
  TRY(const Topic topic, read_topic(context, call, name));
  json::array list;
  add_subscriptions(context, topic, list);
  return json::object{{"Subscriptions", std::move(list)}};
}

Answer get_subscription_attributes(const Context& context, const Call& call) {
  TRY(const SubscriptionName name, subscription_name_of(call));
  TRY(Topic topic, read_topic(context, call, name.topic));
  TRY(const Subscription* const subscription, find_subscription(topic, name.id));
  json::object attributes = describe(context, topic, name.id);
  attributes["PendingConfirmation"] = false;
  attributes["ConfirmationWasAuthenticated"] = true;
  attributes["RawMessageDelivery"] = subscription->is_raw;
  if (!subscription->filter_policy.empty()) {
    attributes["FilterPolicy"] = subscription->filter_policy;
    attributes["FilterPolicyScope"] = "MessageAttributes";
  }
  return json::object{{"Attributes", std::move(attributes)}};
}

Answer set_subscription_attributes(const Context& context, const Call& call) {
  TRY(const SubscriptionName name, subscription_name_of(call));
  TRY(const auto attribute, attribute_to_set(call));
  const auto set = [&](Topic& topic) -> Outcome<void> {
    TRY(Subscription* const subscription, find_subscription(topic, name.id));
    return set_attributes(*subscription, attribute);
  };
  TRY(change_topic(context, call, name.topic, set));
  return json::object();
}

}  // namespace keelson::api::sns
