// The actions on subscriptions. Their rights are checked on the topic. Tested by
// tests/core/sns/topics_test.cc.
#include <boost/json.hpp>

#include "core/access/gate.h"
#include "core/aws/characters.h"
#include "core/base/text.h"
#include "core/digest/checksums.h"
#include "core/sns/actions.h"
#include "core/sns/attributes.h"
#include "core/sqs/store/delivery.h"
#include "core/sqs/store/feeds.h"

namespace keelson::api::sns {

namespace {

namespace json = boost::json;

constexpr std::string_view kOtherProtocols[] = {"application", "email", "email-json", "firehose",
                                                "http",        "https", "lambda",     "sms"};
constexpr std::size_t kSubscriptionsPerPage = 100;
constexpr std::size_t kUuidCharacters = 36;
constexpr std::size_t kEndpointBytesMax = 256;

// The ARN of a subscription is that of its topic, a colon and its id.
struct SubscriptionName {
  std::string topic;
  std::string id;
};

Outcome<SubscriptionName> subscription_name_of(const Call& call) {
  TRY(const std::string arn, call.request.required_text("SubscriptionArn"));
  if (std::ranges::count(arn, ':') < 6) {
    TRY(topic_of_arn(arn, "SubscriptionArn"));
    return invalid("SubscriptionId");
  }
  const std::size_t colon = arn.rfind(':');
  TRY(std::string topic, topic_of_arn(arn.substr(0, colon), "SubscriptionArn"));
  std::string id = arn.substr(colon + 1);
  if (id.size() != kUuidCharacters || !has_only_letters_digits_and("-", id)) {
    return invalid("SubscriptionId");
  }
  return SubscriptionName{std::move(topic), std::move(id)};
}

Refusal no_subscription() {
  return {ErrorType::resource_not_found, "Subscription does not exist"};
}

// A subscription ends with its topic.
Refusal for_subscription(const Refusal& refusal) {
  return refusal.type == ErrorType::resource_not_found ? no_subscription() : refusal;
}

Outcome<Subscription*> find_subscription(Topic& topic, const std::string& id) {
  const auto found = topic.subscriptions.find(id);
  if (found == topic.subscriptions.end()) return no_subscription();
  return &found->second;
}

// An error that AWS would report comes before a feature that only we do not support.
Outcome<Subscription> asked_subscription(const Call& call, const NamedValues& attributes) {
  TRY(const std::string protocol, call.request.required_text("Protocol"));
  const bool is_queue = equal_without_case(protocol, "sqs");
  if (!is_queue && std::ranges::count(kOtherProtocols, to_lower(protocol)) == 0) {
    return invalid("Amazon SNS does not support this protocol string: " + protocol);
  }
  Subscription subscription;
  TRY(subscription.endpoint, call.request.required_text("Endpoint"));
  if (is_queue) {
    const auto queue = sqs::queue_of_arn(subscription.endpoint);
    if (!queue || subscription.endpoint.size() > kEndpointBytesMax ||
        !sqs::check_characters(subscription.endpoint)) {
      return invalid("SQS endpoint ARN");
    }
    subscription.queue = *queue;
  }
  TRY(within_attributes(set_attributes(subscription, attributes)));
  if (!is_queue) return invalid("The protocol " + protocol + " is not supported; only sqs is.");
  return subscription;
}

// As at AWS, neither the queue nor its policy need exist yet. Returns the owner of the feed.
Outcome<std::string> admit_endpoint(const Context& context, const Call& call, const Topic& topic,
                                    const std::string& name) {
  TRY(const auto queue, sqs::if_exists(context.store.read(name, call.deadline)));
  return sqs::admit_feed(context, call.requester->who,
                         sqs::feed_of_queue(context, topic_arn(context, topic.name), name, queue),
                         sqs::Admission::may_wait);
}

// Dead letters are sent with the permissions of the subscription's owner. Any other caller must not
// borrow those, so it may name only a queue that it could subscribe with effect.
Outcome<void> check_dead_letter_queue(const Context& context, const Call& call, const Topic& topic,
                                      const Subscription& subscription) {
  const std::string name = subscription.dead_letter_queue();
  if (name.empty()) return {};
  TRY(const std::string owner, admit_endpoint(context, call, topic, name));
  if (owner == subscription.user || subscription.user.ends_with(sqs::kWithoutPermissions))
    return {};
  TRY(sqs::check_feed_of_queue(context, call.requester->who, topic_arn(context, topic.name), name,
                               call.deadline));
  return {};
}

json::object describe(const Context& context, const Topic& topic, const std::string& id) {
  const std::string arn = topic_arn(context, topic.name);
  return {{"SubscriptionArn", arn + ":" + id},
          {"Owner", std::string(sqs::kAccount)},
          {"Protocol", "sqs"},
          {"Endpoint", topic.subscriptions.at(id).endpoint},
          {"TopicArn", arn}};
}

// Fills the page with the topic's subscriptions from the id `first` on. Returns the id of the
// first that had no room, or "".
std::string add_subscriptions(const Context& context, const Topic& topic, const std::string& first,
                              json::array& page) {
  for (auto at = topic.subscriptions.lower_bound(first); at != topic.subscriptions.end(); ++at) {
    if (page.size() == kSubscriptionsPerPage) return at->first;
    page.push_back(describe(context, topic, at->first));
  }
  return "";
}

}  // namespace

// Subscribing a queue again returns its subscription, if the request would change nothing.
Answer subscribe(const Context& context, const Call& call) {
  CHECK(call.requester != nullptr);
  TRY(const std::string name, topic_name_of(call));
  TRY(const auto attributes, call.request.text_map("Attributes"));
  TRY(Subscription asked, asked_subscription(call, attributes));
  std::string id;
  const auto add = [&](Topic& topic) -> Outcome<void> {
    if (sqs::Queue::is_fifo_name(asked.queue) && !topic.is_fifo()) {
      // AWS repeats the prefix in this message.
      return invalid(
          "Invalid parameter: Endpoint Reason: FIFO SQS Queues can not be subscribed to standard "
          "SNS topics");
    }
    TRY(asked.user, admit_endpoint(context, call, topic, asked.queue));
    TRY(check_dead_letter_queue(context, call, topic, asked));
    for (const auto& [known_id, known] : topic.subscriptions) {
      if (known.queue != asked.queue) continue;
      id = known_id;
      Subscription changed = known;
      if (set_attributes(changed, attributes) && changed == known) return {};
      return invalid("Attributes Reason: Subscription already exists with different attributes");
    }
    id = sqs::to_uuid(sqs::as_uuid(context.store.new_identifier()));
    topic.subscriptions.emplace(id, asked);
    return {};
  };
  TRY(change_topic(context, call, name, add));
  return json::object{{"SubscriptionArn", topic_arn(context, name) + ":" + id}};
}

// Queues need no confirmation, so no token has ever been issued.
Answer confirm_subscription(const Context& context, const Call& call) {
  TRY(const std::string name, topic_name_of(call));
  TRY(find_topic(context, call, name));
  return invalid("Token");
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

// A page ends after 100 topics at the latest. A token that points into a topic is its key, a blank
// and an id.
Answer list_subscriptions(const Context& context, const Call& call) {
  TRY(kv::KeyRange range, topics_to_list(context, call));
  json::array page;
  for (std::size_t topics = 0; topics < kSubscriptionsPerPage && range.from < range.to; ++topics) {
    const std::size_t blank = range.from.find(' ', topic_key({}).size());
    const Bytes from = range.from.substr(0, blank);
    const std::string first = blank == Bytes::npos ? "" : range.from.substr(blank + 1);
    TRY(const auto reply, context.store.scan({from, range.to}, call.deadline));
    range.from = reply.covered_to;
    if (reply.rows.empty()) continue;
    const kv::ScannedRow& row = reply.rows.front();
    TRY(const Topic topic, Topic::decode(row.value));
    const std::string next = add_subscriptions(context, topic, row.key == from ? first : "", page);
    if (next.empty()) continue;
    range.from = row.key + ' ' + next;
    break;
  }
  json::object answer{{"Subscriptions", std::move(page)}};
  if (range.from < range.to) answer["NextToken"] = base64_encode(range.from);
  return answer;
}

Answer list_subscriptions_by_topic(const Context& context, const Call& call) {
  TRY(const std::string name, topic_name_of(call));
  TRY(const auto token, call.request.text("NextToken"));
  const auto first = base64_decode(token.value_or(""));
  if (!first || (!first->empty() && first->size() != kUuidCharacters)) return invalid("NextToken");
  TRY(const Topic topic, read_topic(context, call, name));
  json::array page;
  const std::string next = add_subscriptions(context, topic, *first, page);
  json::object answer{{"Subscriptions", std::move(page)}};
  if (!next.empty()) answer["NextToken"] = base64_encode(next);
  return answer;
}

Answer get_subscription_attributes(const Context& context, const Call& call) {
  TRY(const SubscriptionName name, subscription_name_of(call));
  Outcome<Topic> topic = read_topic(context, call, name.topic);
  if (!topic) return for_subscription(topic.error());
  TRY(const Subscription* const found, find_subscription(*topic, name.id));
  json::object attributes = describe(context, *topic, name.id);
  attributes["PendingConfirmation"] = false;
  attributes["ConfirmationWasAuthenticated"] = true;
  attributes["RawMessageDelivery"] = found->is_raw;
  const std::string user(sqs::user_of_owner(found->user));
  attributes["SubscriptionPrincipal"] =
      (user.empty() ? access::Caller::root() : access::Caller::user(user)).arn();
  if (!found->filter_policy.empty()) {
    attributes["FilterPolicy"] = found->filter_policy;
    attributes["FilterPolicyScope"] =
        found->scope == FilterScope::body ? "MessageBody" : "MessageAttributes";
  }
  if (!found->redrive_policy.empty()) attributes["RedrivePolicy"] = found->redrive_policy;
  if (!found->delivery_policy.empty()) attributes["DeliveryPolicy"] = found->delivery_policy;
  return json::object{{"Attributes", std::move(attributes)}};
}

Answer set_subscription_attributes(const Context& context, const Call& call) {
  CHECK(call.requester != nullptr);
  TRY(const SubscriptionName name, subscription_name_of(call));
  TRY(const auto attribute, attribute_to_set(call));
  const auto set = [&](Topic& topic) -> Outcome<void> {
    TRY(Subscription* const subscription, find_subscription(topic, name.id));
    TRY(set_attributes(*subscription, attribute));
    if (!attribute.contains("RedrivePolicy")) return {};
    return check_dead_letter_queue(context, call, topic, *subscription);
  };
  const Outcome<void> done = change_topic(context, call, name.topic, set);
  if (!done) return for_subscription(done.error());
  return json::object();
}

}  // namespace keelson::api::sns
