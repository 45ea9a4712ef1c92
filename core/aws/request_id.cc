// Tested by tests/core/dynamodb/dynamodb_adapter_test.cc.
#include "core/aws/request_id.h"

namespace keelson::api {

namespace {

std::string hex(std::uint64_t number, bool upper) {
  const char* const digits = upper ? "0123456789ABCDEF" : "0123456789abcdef";
  std::string out(16, '\0');
  char* const first = out.data();
#pragma GCC unroll 16
  for (std::size_t i = 0; i < 16; ++i) first[i] = digits[number >> (60 - 4 * i) & 15];
  return out;
}

}  // namespace

std::uint64_t RequestIds::mix(std::uint64_t part) const {
  return hash64(FixedInts(count_, part).view(), seed_);
}

std::string RequestIds::next_short() {
  ++count_;
  return hex(mix(0), /*upper=*/true);
}

std::string RequestIds::next_uuid() {
  ++count_;
  std::string id = hex(mix(0), /*upper=*/false) + hex(mix(1), /*upper=*/false);
  for (const std::size_t at : {8, 13, 18, 23}) id.insert(at, 1, '-');
  return id;
}

Bytes token_of_invocation(const HttpRequest& request) {
  const std::string_view invocation = request.headers.get("amz-sdk-invocation-id");
  if (invocation.empty()) return {};
  const std::uint64_t asked = hash64(request.body, hash64(request.headers.get("X-Amz-Target")));
  Bytes token;
  append_u64(token, hash64(invocation, asked));
  append_u64(token, hash64(invocation, ~asked));
  return token;
}

}  // namespace keelson::api
