#include "core/aws/request_id.h"

#include <gtest/gtest.h>

namespace keelson::api {
namespace {

TEST(RequestIdTest, AFirstAttemptIsNoCopyIfItsSdkRepeatsIdsAfterAFork) {
  const struct {
    const char* agent;
    const char* api_version;
    std::uint32_t attempt;
  } rows[] = {{"aws-sdk-cpp/1.11.833", "", 1},
              {"my-worker/1.0", "2012-11-05", 1},
              {"aws-sdk-rust/1.3.3 os/linux", "", 1},
              {"aws-sdk-php/3.350.0", "", 0},
              {"my-worker/1.0", "", 0}};
  for (const auto& row : rows) {
    HttpRequest request;
    request.headers.add("amz-sdk-request", "attempt=1; max=3");
    request.headers.add("User-Agent", row.agent);
    if (*row.api_version != 0) request.headers.add("x-amz-api-version", row.api_version);
    EXPECT_EQ(trusted_attempt_of(request), row.attempt) << row.agent << " " << row.api_version;
  }
}

}  // namespace
}  // namespace keelson::api
