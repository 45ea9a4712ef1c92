// What the operations of the S3 listener are given: the cluster, and one request on its way
// through.
#pragma once

#include <chrono>
#include <string>
#include <vector>

#include "core/access/decision.h"
#include "core/http/http.h"
#include "core/runtime/clock.h"
#include "core/runtime/scheduler.h"
#include "core/runtime/workers.h"
#include "core/s3/store/bucket_store.h"
#include "core/s3/store/options.h"
#include "core/s3/wire/conditions.h"
#include "core/s3/wire/refusal.h"
#include "core/s3/wire/request.h"

namespace keelson::api::s3 {

class BucketRules;

struct Context {
  const Clock& clock;
  Scheduler& scheduler;
  BucketStore& store;
  const Options& options;
};

struct Call {
  const HttpRequest& http;
  const Request& request;
  const std::string& id;
  const Clock& clock;
  const Deadline first_deadline;
  // Of small bodies, XML mostly; checked against its digests. Empty where the body is streamed.
  BytesView body = {};
  // The caller, for operations that judge each of their objects by themselves.
  const access::Identity* who = nullptr;
  const BucketRules* rules = nullptr;  // The call was judged by these, if it was judged.

  // Of the step that begins now: where a body is streamed there is no deadline for all of it.
  Deadline deadline() const {
    return http.body_source == nullptr ? first_deadline : Deadline::in(clock, http.step_time);
  }
};

}  // namespace keelson::api::s3
