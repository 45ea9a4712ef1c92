#include "core/aws/request_id.h"

#include <gtest/gtest.h>

namespace keelson::api {
namespace {

TEST(RequestIdTest, OnlyAFirstAttemptOfPhpOrAndroidMayBeACopy) {
  const HttpHeaders::Field usual = {"amz-sdk-invocation-id", "1"};
  const HttpHeaders::Field other = {"aws-sdk-invocation-id", "1"};
  const HttpHeaders::Field first = {"amz-sdk-request", "attempt=1; max=3"};
  const struct {
    const char* agent;
    HttpHeaders headers;
    std::uint32_t attempt;
  } rows[] = {{"Boto3/1.43.0", {usual, first}, 1},
              {"aws-sdk-js/3.900.0", {usual, first}, 1},
              {"aws-sdk-java/1.12.0", {usual, {"amz-sdk-retry", "0/0/500"}}, 1},
              {"aws-sdk-cpp/1.11.833", {usual, first}, 1},
              {"aws-sdk-rust/1.3.3", {usual, first}, 1},
              {"my-worker/1.0", {usual, other, first}, 1},
              {"aws-sdk-php/3.350.0", {other, {"aws-sdk-retry", "0/0"}}, 0},
              {"aws-sdk-android/2.81.0", {other, first}, 0},
              {"aws-sdk-php/3.350.0", {other, {"aws-sdk-retry", "1/50"}}, 2}};
  for (const auto& row : rows) {
    HttpRequest request;
    request.headers = row.headers;
    request.headers.add("User-Agent", row.agent);
    EXPECT_EQ(trusted_attempt_of(request), row.attempt) << row.agent;
  }
}

}  // namespace
}  // namespace keelson::api
