// SdkCall: what a request's headers say about the call that it is an attempt of.
#pragma once

#include <cstdint>

#include "core/base/bytes.h"

namespace keelson::api {

struct SdkCall {
  // All attempts of a call have the same id. So may other calls, because forked processes of some
  // SDKs draw the same random numbers. If it is empty, a retry acts again.
  Bytes id = {};
  std::uint32_t attempt = 0;  // It counts from 1, or is 0. See trusted_attempt_of().

  bool is_first_attempt() const { return attempt == 1; }
};

}  // namespace keelson::api
