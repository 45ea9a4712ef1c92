// Tested by tests/core/sns/topics_test.cc.
#include "core/sns/fan_out.h"

#include <boost/json.hpp>

#include "core/aws/digest.h"
#include "core/http/date.h"
#include "core/sqs/rights.h"

namespace keelson::api::sns {

namespace {

constexpr std::size_t kDeliveryBytesMax = 3 << 20;

}  // namespace

Outcome<FanOut> FanOut::of_topic(const Context& context, const Topic& topic, Deadline deadline) {
  FanOut fan_out;
  fan_out.topic_arn_ = topic_arn(context, topic.name);
  fan_out.now_ms_ = context.store.now_ms();
  for (const auto& [id, subscription] : topic.subscriptions) {
    TRY(auto queue, sqs::find_fed_queue(context, fan_out.topic_arn_, subscription.queue, deadline));
    if (!queue) continue;
    TRY(FilterPolicy filter, FilterPolicy::parse(subscription.filter_policy));
    fan_out.targets_.push_back({*std::move(queue), subscription.is_raw, std::move(filter)});
  }
  return fan_out;
}

FanOut FanOut::of_queue(sqs::Queue queue) {
  FanOut fan_out;
  fan_out.targets_.push_back({std::move(queue)});
  return fan_out;
}

Outcome<void> FanOut::add(const Notification& notification, sqs::Delivery& delivery) const {
  for (const Target& target : targets_) {
    if (!target.filter.matches(notification.message.attributes)) continue;
    delivery.add(target.queue, target.is_raw ? notification.message : envelope(notification));
    if (delivery.bytes() > kDeliveryBytesMax) {
      return invalid_parameter("The copies for all queues exceed 3 MiB. Nothing was published.");
    }
  }
  return {};
}

sqs::Message FanOut::envelope(const Notification& notification) const {
  sqs::Message message = notification.message;
  boost::json::object body{
      {"Type", "Notification"}, {"MessageId", sqs::to_uuid(message.id)}, {"TopicArn", topic_arn_}};
  if (!notification.subject.empty()) body["Subject"] = notification.subject;
  body["Message"] = message.body;
  body["Timestamp"] = iso_date(now_ms_);
  boost::json::object attributes;
  for (const auto& [name, attribute] : std::exchange(message.attributes, {})) {
    attributes[name] = {
        {"Type", attribute.type},
        {"Value", attribute.is_binary() ? base64_encode(attribute.value) : attribute.value}};
  }
  if (!attributes.empty()) body["MessageAttributes"] = std::move(attributes);
  message.body = boost::json::serialize(body);
  return message;
}

}  // namespace keelson::api::sns
