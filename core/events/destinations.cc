// Tested by tests/core/events/configuration_test.cc.
#include "core/events/destinations.h"

#include "core/sns/topic.h"
#include "core/sqs/rights.h"

namespace keelson::api::events {

namespace {

// Returns whether the destination exists, if the caller may send to it.
sqs::Outcome<bool> look_up(const sqs::Context& queues, const s3::Call& call,
                           const s3::Destination& destination) {
  CHECK(call.who != nullptr);
  TRY(sqs::check_upgraded(queues, "notification rules"));
  const std::string source = "arn:aws:s3:::" + call.request.bucket;
  if (!destination.is_topic) {
    return sqs::check_feed_of_queue(queues, *call.who, source, destination.name, call.deadline());
  }
  TRY(const auto topic, sns::load_topic(queues, destination.name, call.deadline()));
  const std::string arn = sns::topic_arn(queues, destination.name);
  TRY(sqs::check_feed(queues, *call.who, {source, "sns:Publish", arn, topic ? topic->policy : ""}));
  return topic.has_value();
}

}  // namespace

s3::Outcome<void> Destinations::check(const s3::Call& call, const s3::Destination& destination,
                                      bool must_exist) {
  const sqs::Outcome<bool> is_there = look_up(queues_, call, destination);
  if (!is_there) {
    const bool is_denied = is_there.error().type == sqs::ErrorType::access_denied;
    return s3::Refusal{is_denied ? s3::error::access_denied : s3::error::service_unavailable,
                       is_there.error().message};
  }
  if (*is_there || !must_exist) return {};
  return s3::Refusal{s3::error::invalid_argument,
                     "Unable to validate the following destination configurations: " +
                         destination.name + " does not exist."};
}

}  // namespace keelson::api::events
