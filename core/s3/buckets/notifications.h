// Get- and PutBucketNotificationConfiguration.
//
// The rules are part of the bucket's VersioningRecord. Every write to the bucket has a condition on
// that row, so new rules are in force on all nodes once the PUT is answered.
#pragma once

#include "core/s3/store/call.h"
#include "core/s3/store/outbox.h"

namespace keelson::api::s3 {

// Answers S3's questions about queues and topics. core/events implements it.
class EventDestinations {
 public:
  virtual ~EventDestinations() = default;

  // Checks that the caller may direct the bucket's events to the destination. Suspends. Errors:
  // InvalidArgument, AccessDenied, ServiceUnavailable.
  virtual Outcome<void> check(const Call& call, const Destination& destination,
                              bool must_exist) = 0;
  // Checks the destination with this ARN in the same way, and returns the owner of its rules
  // (core/sqs/store/feeds.h). REQUIRES: Destination::of_arn() accepts the ARN.
  virtual Outcome<std::string> admit(const Call& call, const std::string& arn, bool must_exist) {
    KEELSON_TRY(check(call, *Destination::of_arn(arn), must_exist));
    return std::string();
  }
};

// Both suspend. Errors: NoSuchBucket, InvalidBucketName, those of the store. The PUT also fails
// with MalformedXML, NotImplemented and the errors of check(). Without `destinations` it takes no
// rules.
Answer get_notification(const Context& context, const Call& call);
Answer put_notification(const Context& context, const Call& call, EventDestinations* destinations);

}  // namespace keelson::api::s3
