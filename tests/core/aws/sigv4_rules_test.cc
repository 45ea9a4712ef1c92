// What differs between services in signatures. The signatures here are those of botocore, for the
// key "key" and the secret "secret".
#include "core/aws/sigv4_canonical.h"

#include <gtest/gtest.h>

#include "core/aws/sigv4.h"
#include "core/http/date.h"
#include "tests/core/http/fakes.h"

namespace keelson::api {
namespace {

class StoppedClock : public Clock {
 public:
  Instant now() const override { return {}; }
  std::int64_t wall_ms() const override { return wall_ms_; }
  std::int64_t wall_ms_ = *parse_amz_date("20240102T030405Z");
};

class SigV4RulesTest : public testing::Test {
 protected:
  SigV4RulesTest() { credentials_.add("key", "secret"); }

  std::optional<AuthError> failure(const HttpRequest& request, const std::string& service) {
    SigV4Verifier verifier(credentials_, clock_, {.region = "us-east-1", .service = service});
    const auto verified = verifier.verify(request);
    const auto* const failed = std::get_if<AuthFailure>(&verified);
    return failed != nullptr ? std::optional(failed->error) : std::nullopt;
  }

  static HttpRequest presigned(const std::string& method, const std::string& target,
                               const std::string& service, const std::string& signature) {
    return make_request(method,
                        target +
                            "&X-Amz-Algorithm=AWS4-HMAC-SHA256&X-Amz-Credential=key%2F20240102%2F"
                            "us-east-1%2F" +
                            service +
                            "%2Faws4_request&X-Amz-Date=20240102T030405Z&X-Amz-Expires=60"
                            "&X-Amz-SignedHeaders=host&X-Amz-Signature=" +
                            signature,
                        {{"Host", "h:1"}});
  }

  StoppedClock clock_;
  Credentials credentials_;
};

TEST_F(SigV4RulesTest, APresignedRequestCoversItsBodyExceptWithS3) {
  const HttpRequest list =
      presigned("GET", "/?Action=ListQueues&Version=2012-11-05", "sqs",
                "9df555cddf43076272897d13019bf5661ddbfedb66ed7e3ee9b28ad15ad3f60a");
  EXPECT_EQ(failure(list, "sqs"), std::nullopt);
  HttpRequest with_body = list;
  with_body.body = "Action=DeleteQueue";
  EXPECT_EQ(failure(with_body, "sqs"), AuthError::mismatch);
  EXPECT_EQ(failure(list, "s3"), AuthError::wrong_scope);
  const std::string signature = "6f728c22a6bcc79a4d38cba53c6ff4ed9a7da47d8e95c17da192131511be7b24";
  EXPECT_EQ(failure(presigned("POST", "/?X=1", "dynamodb", signature), "dynamodb"), std::nullopt);
  for (const char* const service : {"s3", "dynamodb", "sqs"}) {
    HttpRequest request = make_request("POST", "/a", {{"Host", "h"}}, "one");
    presign_request(request, {"key", "secret", "us-east-1", service}, clock_.wall_ms_, 60);
    EXPECT_EQ(failure(request, service), std::nullopt) << service;
    request.body = "another";
    EXPECT_EQ(failure(request, service) == std::nullopt, service == std::string("s3")) << service;
  }
}

TEST_F(SigV4RulesTest, ThePathIsNormalisedAndEncodedTwiceExceptWithS3) {
  EXPECT_EQ(failure(presigned("GET", "//000000000000/a%20b/?Action=ListQueues", "sqs",
                              "e4f7aa70c39f881ede8cda0283c813ef402a38bc563206cd33f99d63ef61daf1"),
                    "sqs"),
            std::nullopt);
  const HttpRequest post =
      make_request("POST", "//000000000000/./a%20b",
                   {{"Host", "h:1"},
                    {"X-Amz-Date", "20240102T030405Z"},
                    {"Authorization",
                     "AWS4-HMAC-SHA256 Credential=key/20240102/us-east-1/sqs/aws4_request, "
                     "SignedHeaders=host;x-amz-date, "
                     "Signature=7b01e91aa6b833fa448f775c0d418b48b8003d99a2b4764b4438dd9e7061d792"}},
                   "Action=ReceiveMessage");
  EXPECT_EQ(failure(post, "sqs"), std::nullopt);
  const struct {
    std::string raw, s3, sqs;
  } kTable[] = {
      {"/", "/", "/"},
      {"//", "//", "/"},
      {"/a/b", "/a/b", "/a/b"},
      {"/a//b/", "/a//b/", "/a/b/"},
      {"/a/../b", "/a/../b", "/b"},
      {"/a%20b", "/a%20b", "/a%2520b"},
      {"/..", "/..", "/"},
      {"/a/./b", "/a/./b", "/a/b"},
  };
  for (const auto& row : kTable) {
    EXPECT_EQ(canonical_paths(sigv4_rules("s3"), row.raw).front(), row.s3);
    EXPECT_EQ(canonical_paths(sigv4_rules("sqs"), row.raw).front(), row.sqs);
  }
}

// A proxy may add x-amz-cf-id and its like; with S3 any of them can change what is asked.
TEST_F(SigV4RulesTest, TheHeadersThatSayWhatIsAskedMustBeSigned) {
  const struct {
    std::string service, header;
    std::optional<AuthError> expected;
  } kTable[] = {
      {"s3", "x-amz-cf-id", AuthError::unsigned_header},
      {"sqs", "x-amz-cf-id", std::nullopt},
      {"dynamodb", "x-amzn-trace-id", std::nullopt},
      {"sqs", "X-Amz-Target", AuthError::unsigned_header},
      {"dynamodb", "X-Amz-Target", AuthError::unsigned_header},
  };
  for (const auto& row : kTable) {
    HttpRequest request = make_request("POST", "/", {{"Host", "h"}}, "{}");
    sign_request(request, {"key", "secret", "us-east-1", row.service}, clock_.wall_ms_);
    request.headers.add(row.header, "x");
    EXPECT_EQ(failure(request, row.service), row.expected) << row.service << " " << row.header;
  }
}

TEST_F(SigV4RulesTest, WithoutAnExpiryAPresignedRequestLivesAsLongAsClocksMayDiffer) {
  for (const char* const service : {"s3", "sqs"}) {
    HttpRequest request = make_request("GET", "/", {{"Host", "h"}});
    presign_request(request, {"key", "secret", "us-east-1", service}, clock_.wall_ms_, 60);
    std::string target = request.target;
    const std::string expires = "&X-Amz-Expires=60";
    request.set_target(target.erase(target.find(expires), expires.size()));
    const AuthError expected =
        service == std::string("s3") ? AuthError::malformed : AuthError::mismatch;
    EXPECT_EQ(failure(request, service), expected) << "It was signed with one.";
  }
  EXPECT_TRUE(sigv4_rules("s3").requires_expires);
  EXPECT_FALSE(sigv4_rules("a service of its own").requires_expires);
}

}  // namespace
}  // namespace keelson::api
