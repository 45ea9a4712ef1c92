// Tested by tests/core/dynamodb/dynamodb_adapter_test.cc.
#include "core/aws/request_id.h"

#include <charconv>
#include <optional>

namespace keelson::api {

namespace {

constexpr std::string_view kUsualIdHeader = "amz-sdk-invocation-id";
constexpr std::string_view kIdHeaderOfPhpAndAndroid = "aws-sdk-invocation-id";

std::string hex(std::uint64_t number, bool upper) {
  const char* const digits = upper ? "0123456789ABCDEF" : "0123456789abcdef";
  std::string out(16, '\0');
  char* const first = out.data();
#pragma GCC unroll 16
  for (std::size_t i = 0; i < 16; ++i) first[i] = digits[number >> (60 - 4 * i) & 15];
  return out;
}

std::optional<std::uint32_t> leading_count(std::string_view text) {
  std::uint32_t count = 0;
  const auto read = std::from_chars(text.data(), text.data() + text.size(), count);
  return read.ec == std::errc() ? std::optional(count) : std::nullopt;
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

std::string_view invocation_of(const HttpRequest& request) {
  const std::string_view usual = request.headers.get(kUsualIdHeader);
  return usual.empty() ? request.headers.get(kIdHeaderOfPhpAndAndroid) : usual;
}

// Most SDKs say "attempt=2; max=5". Others count the retries and their delay, as in "1/50".
std::uint32_t attempt_of(const HttpRequest& request) {
  constexpr std::string_view kAttempt = "attempt=";
  const std::string_view said = request.headers.get("amz-sdk-request");
  if (const std::size_t at = said.find(kAttempt); at != std::string_view::npos) {
    return leading_count(said.substr(at + kAttempt.size())).value_or(0);
  }
  for (const char* const name : {"aws-sdk-retry", "amz-sdk-retry"}) {
    if (const auto retries = leading_count(request.headers.get(name))) return *retries + 1;
  }
  return 0;
}

// Separate calls may share an id, as after a fork, or in a test that fixes its random numbers. That
// cannot be told from a request that was sent again unchanged. A lost write is worse than one that
// acts twice, so this lists the SDKs whose HTTP libraries are known to send copies.
std::uint32_t trusted_attempt_of(const HttpRequest& request) {
  const std::uint32_t attempt = attempt_of(request);
  const bool is_php_or_android = request.headers.get(kUsualIdHeader).empty() &&
                                 !request.headers.get(kIdHeaderOfPhpAndAndroid).empty();
  return attempt == 1 && is_php_or_android ? 0 : attempt;
}

Bytes token_of_invocation(const HttpRequest& request) {
  const std::string_view invocation = invocation_of(request);
  if (invocation.empty()) return {};
  const std::uint64_t asked = hash64(request.body, hash64(request.headers.get("X-Amz-Target")));
  Bytes token;
  append_u64(token, hash64(invocation, asked));
  append_u64(token, hash64(invocation, ~asked));
  return token;
}

}  // namespace keelson::api
