// Destinations: checks the queues and topics that notification rules name.
#pragma once

#include "core/s3/buckets/notifications.h"
#include "core/sqs/store/call.h"

namespace keelson::api::events {

class Destinations : public s3::EventDestinations {
 public:
  // `queues` outlives this object.
  explicit Destinations(const sqs::Context& queues) : queues_(queues) {}

  s3::Outcome<void> check(const s3::Call& call, const s3::Destination& destination,
                          bool must_exist) override;
  s3::Outcome<std::string> admit(const s3::Call& call, const std::string& arn,
                                 bool must_exist) override;

 private:
  const sqs::Context& queues_;
};

}  // namespace keelson::api::events
