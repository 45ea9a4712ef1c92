#include "core/s3/buckets/buckets.h"

#include "core/kv/lost_value.h"
#include "tests/core/s3/s3_fixture.h"

namespace keelson::api::s3 {
namespace {

class BucketRegionTest : public S3Fixture {
 protected:
  BucketRegionTest() : S3Fixture({.follows_client_region = true}) {}
};

TEST_F(BucketRegionTest, ABucketIsInTheRegionThatItWasCreatedFor) {
  const struct {
    std::string bucket, signed_for, constraint, expected;
  } kTable[] = {{"named", "eu-west-1", "eu-west-1", "eu-west-1"},
                {"only-signed", "ap-south-1", "", "ap-south-1"},
                {"old-name", "us-east-1", "EU", "eu-west-1"},
                {"no-region", "a:b", "", "us-east-1"}};
  for (const auto& [bucket, signed_for, constraint, expected] : kTable) {
    const HttpHeaders headers = {
        {"Authorization", "AWS4-HMAC-SHA256 Credential=K/1/" + signed_for + "/s3/aws4_request"}};
    const std::string body = "<CreateBucketConfiguration><LocationConstraint>" + constraint +
                             "</LocationConstraint></CreateBucketConfiguration>";
    ASSERT_EQ(ask("PUT", "/" + bucket, headers, body).status, 200) << bucket;
    const bool is_first = expected == "us-east-1";
    EXPECT_EQ(ask("PUT", "/" + bucket, headers, body).status, is_first ? 200 : 409);
    EXPECT_EQ(xml_of(ask("GET", "/" + bucket + "?location")).text, is_first ? "" : expected);
    EXPECT_EQ(ask("HEAD", "/" + bucket).headers.get("x-amz-bucket-region"), expected);
    const auto list = xml_of(ask("GET", "/?prefix=" + bucket));
    EXPECT_EQ(list.find("Buckets")->children.at(0).get("BucketRegion"), expected);
    const HttpResponse refused =
        ask("HEAD", "/" + bucket, {{"x-amz-expected-bucket-owner", "111111111111"}});
    EXPECT_EQ(refused.status, 403);
    EXPECT_EQ(refused.headers.get("x-amz-bucket-region"), expected);
  }
  EXPECT_EQ(xml_of(ask("GET", "/?bucket-region=eu-west-1")).find("Buckets")->children.size(), 2U);
}

TEST_F(BucketRegionTest, ARecordThatCannotBeReadFailsOnlyAListByRegion) {
  ASSERT_EQ(ask("PUT", "/unread").status, 200);
  store_.before_call = [&] { store_.failure.reset(); };
  for (const ErrorCode code : {ErrorCode::unavailable, kv::kValueIsLost}) {
    store_.before_get = [this, code] { store_.failure = Error{code, "no record"}; };
    const HttpResponse answer = ask("GET", "/?prefix=unread");
    ASSERT_EQ(answer.status, 200);
    const auto list = xml_of(answer);
    EXPECT_EQ(list.find("Buckets")->children.at(0).get("Name"), "unread");
    EXPECT_EQ(list.find("Buckets")->children.at(0).get("BucketRegion"), "");
    EXPECT_GE(ask("GET", "/?bucket-region=us-east-1").status, 500);
  }
}

}  // namespace
}  // namespace keelson::api::s3
