// Tested by tests/core/events/configuration_test.cc and permissions_test.cc.
#include "core/events/destinations.h"

#include "core/aws/account.h"
#include "core/sns/topic.h"
#include "core/sqs/store/feeds.h"

namespace keelson::api::events {

namespace {

struct Admitted {
  bool exists = false;
  std::string owner;
};

sqs::Outcome<Admitted> look_up(const sqs::Context& queues, const s3::Call& call,
                               const s3::Destination& destination, sqs::Admission admission) {
  CHECK(call.who != nullptr);
  const std::string source = "arn:aws:s3:::" + call.request.bucket;
  const auto admit = [&](bool exists, const sqs::Feed& feed) -> sqs::Outcome<Admitted> {
    TRY(std::string owner, sqs::admit_feed(queues, *call.who, feed, admission));
    return Admitted{exists, std::move(owner)};
  };
  if (!destination.is_topic) {
    TRY(const auto queue, sqs::if_exists(queues.store.read(destination.name, call.deadline())));
    return admit(queue.has_value(), sqs::feed_of_queue(queues, source, destination.name, queue));
  }
  TRY(const auto topic, sns::load_topic(queues, destination.name, call.deadline()));
  return admit(topic.has_value(), {source, "sns:Publish", sns::topic_arn(queues, destination.name),
                                   topic ? std::string_view(topic->policy) : ""});
}

s3::Refusal cannot_validate(const std::string& why) {
  return {s3::error::invalid_argument,
          "Unable to validate the following destination configurations: " + why};
}

s3::Outcome<std::string> owner_for(const sqs::Context& queues, const s3::Call& call,
                                   const s3::Destination& destination, bool validates) {
  const auto admitted =
      look_up(queues, call, destination,
              validates ? sqs::Admission::must_deliver : sqs::Admission::may_wait);
  if (!admitted) {
    const bool is_denied = admitted.error().type == sqs::ErrorType::access_denied;
    return s3::Refusal{is_denied ? s3::error::access_denied : s3::error::service_unavailable,
                       admitted.error().message};
  }
  if (validates && !admitted->exists) return cannot_validate(destination.name + " does not exist.");
  return admitted->owner;
}

}  // namespace

s3::Outcome<void> Destinations::check(const s3::Call& call, const s3::Destination& destination,
                                      bool must_exist) {
  TRY(owner_for(queues_, call, destination, must_exist));
  return {};
}

s3::Outcome<std::string> Destinations::admit(const s3::Call& call, const std::string& arn,
                                             bool must_exist) {
  if (queues_.options.refuses_other_accounts && other_account_of_arn(arn)) {
    return cannot_validate(arn + " belongs to another account.");
  }
  return owner_for(queues_, call, *s3::Destination::of_arn(arn), must_exist);
}

}  // namespace keelson::api::events
