// Identifiers of requests.
//
// Those of answers are for people who compare notes: they differ from request to request and
// from start to start. One identifier is drawn, so that an answer costs the world none.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "core/base/bytes.h"
#include "core/http/http.h"
#include "core/runtime/random.h"

namespace keelson::api {

class RequestIds {
 public:
  RequestIds(RandomSource& random, std::string_view purpose)
      : seed_(hash64(random.identifier_for(purpose))) {}

  // 16 upper-case hex digits, as S3 has them.
  std::string next_short();
  // "8d6a2e2e-5f0c-5d3a-9a3f-0c6b4b1f7e21", as DynamoDB and SQS have them.
  std::string next_uuid();

 private:
  std::uint64_t mix(std::uint64_t part) const;

  const std::uint64_t seed_;
  std::uint64_t count_ = 0;
};

// Returns the SDK's name for the call, which is empty if the request has none.
std::string_view invocation_of(const HttpRequest& request);
// Returns a hash of that name and of all that the request asks for, by which a retry is recognized.
// It is empty if the request has no such name.
Bytes token_of_invocation(const HttpRequest& request);
// Returns which attempt of its call the request is, from 1, or 0 if it does not say.
std::uint32_t attempt_of(const HttpRequest& request);
// Returns the same, but 0 for a first attempt of the SDKs for PHP and Android, whose HTTP libraries
// may have sent it twice. A request that gives 1 is never taken for a copy of a first attempt.
std::uint32_t trusted_attempt_of(const HttpRequest& request);

}  // namespace keelson::api
