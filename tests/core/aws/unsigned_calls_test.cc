#include "core/aws/service_of_request.h"

#include <gtest/gtest.h>

#include "tests/core/http/fakes.h"

namespace keelson::api {
namespace {

TEST(UnsignedCalls, AWriteByAnSdkMustLookLikeOneOfS3) {
  constexpr const char* kBoto = "Boto3/1.26.27 Python/3.11.2 Botocore/1.29.27";
  const struct {
    const char *method, *target, *agent;
    HttpHeaders headers;
    bool is_doubtful;
  } rows[] = {
      {"DELETE", "/datasets/sales", kBoto, {}, true},
      {"DELETE", "/2015-03-31/functions/f", "aws-sdk-go/1.44.0 (go1.21; linux)", {}, true},
      {"DELETE", "/policy", kBoto, {}, true},
      {"DELETE", "/owner/vaults/v", kBoto, {{"x-amz-glacier-version", "2012-06-01"}}, true},
      {"PUT", "/photos/sales", kBoto, {{"Content-Type", "application/json"}}, true},
      {"PUT", "/photos/a/start", kBoto, {}, true},
      {"PUT", "/photos", kBoto, {{"Content-Type", "application/json"}}, true},
      {"DELETE", "/datasets/sales", kBoto, {{"Authorization", "AWS4-HMAC-SHA256"}}, false},
      {"DELETE", "/datasets/sales", "curl/8.0", {}, false},
      {"DELETE", "/data/sales", kBoto, {}, false},
      {"GET", "/datasets/sales", kBoto, {}, false},
      {"PUT", "/datasets", kBoto, {}, false},
      {"PUT", "/datasets?notification", kBoto, {}, false},
      {"PUT", "/datasets/sales", kBoto, {{"Expect", "100-continue"}}, false},
      {"PUT", "/datasets/sales", kBoto, {{"x-amz-copy-source", "a/b"}}, false},
  };
  for (const auto& row : rows) {
    HttpRequest head = make_request(row.method, row.target, row.headers);
    head.headers.add("User-Agent", row.agent);
    EXPECT_EQ(may_be_write_of_other_service(head), row.is_doubtful) << row.method << row.target;
  }
}

}  // namespace
}  // namespace keelson::api
