// FanOut: the queues that get a notification, and the form in which each gets it.
#pragma once

#include <string>
#include <vector>

#include "core/sns/filter_policy.h"
#include "core/sns/topic.h"
#include "core/sqs/delivery.h"

namespace keelson::api::sns {

struct Notification {
  sqs::Message message;  // Its id is the MessageId of SNS. Each queue's copy gets its own.
  std::string subject = {};
};

class FanOut {
 public:
  // Leaves out subscriptions whose queue does not exist. Suspends. Errors: those of the store.
  static Outcome<FanOut> of_topic(const Context& context, const Topic& topic, Deadline deadline);
  // Sends every notification to one queue, without an envelope.
  static FanOut of_queue(sqs::Queue queue);

  // Adds a message for each queue whose filter matches. Errors: InvalidParameter, if the delivery
  // has become too large for one write.
  Outcome<void> add(const Notification& notification, sqs::Delivery& delivery) const;

 private:
  struct Target {
    sqs::Queue queue;
    bool is_raw = true;
    FilterPolicy filter = {};
  };

  sqs::Message envelope(const Notification& notification) const;

  std::string topic_arn_;
  std::int64_t now_ms_ = 0;
  std::vector<Target> targets_;
};

}  // namespace keelson::api::sns
