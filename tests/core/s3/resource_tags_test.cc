#include "core/s3/buckets/tags.h"

#include <gtest/gtest.h>

#include "tests/core/s3/s3_fixture.h"

namespace keelson::api::s3 {
namespace {

constexpr const char* kResource = "/v20180820/tags/arn%3Aaws%3As3%3A%3A%3Abucket";

class S3ResourceTagsTest : public S3Fixture {
 protected:
  HttpResponse control(const std::string& method, const std::string& target, Bytes body = {}) {
    return ask(method, target, {{"x-amz-account-id", "000000000000"}}, std::move(body));
  }
  static std::string tags(const std::string& list) {
    return "<TagResourceRequest "
           "xmlns=\"http://awss3control.amazonaws.com/doc/2018-08-20/\"><Tags>" +
           list + "</Tags></TagResourceRequest>";
  }
  static std::string tag(const std::string& key, const std::string& value) {
    return "<Tag><Key>" + key + "</Key><Value>" + value + "</Value></Tag>";
  }
  // "a=1 b=2"
  std::string listed(const std::string& target = kResource) {
    const HttpResponse answer = control("GET", target);
    const auto root = parse_xml(answer.body);
    if (answer.status != 200 || !root) return error_of(answer);
    std::string text;
    for (const XmlElement& each : (*root).find("Tags")->children) {
      text += (text.empty() ? "" : " ") + std::string(each.get("Key")) + "=" +
              std::string(each.get("Value"));
    }
    return text;
  }
};

TEST_F(S3ResourceTagsTest, TagsAreAddedReplacedAndTakenAway) {
  EXPECT_EQ(listed(), "");
  EXPECT_EQ(control("POST", kResource, tags(tag("a", "1") + tag("b", "2"))).status, 204);
  EXPECT_EQ(control("POST", kResource, tags(tag("b", "3") + tag("c", ""))).status, 204);
  EXPECT_EQ(listed(), "a=1 b=3 c=");
  EXPECT_EQ(control("DELETE", std::string(kResource) + "?tagKeys=a&tagKeys=c&tagKeys=none").status,
            204);
  EXPECT_EQ(listed(), "b=3");
  EXPECT_NE(ask("GET", "/bucket?tagging").body.find("<Key>b</Key><Value>3</Value>"), Bytes::npos);
}

TEST_F(S3ResourceTagsTest, TheHostMayNameTheAccountOrABucket) {
  EXPECT_EQ(control("POST", kResource, tags(tag("a", "1"))).status, 204);
  for (const char* host : {"000000000000.s3.test", "127.0.0.1:9000", "000000000000.localhost"}) {
    const HttpResponse answer =
        ask("GET", kResource, {{"x-amz-account-id", "000000000000"}, {"Host", host}});
    EXPECT_NE(answer.body.find("<Key>a</Key>"), Bytes::npos) << host << answer.body;
  }
}

TEST_F(S3ResourceTagsTest, RefusalsHaveTheFormOfS3Control) {
  const HttpResponse answer = control("GET", "/v20180820/tags/arn:aws:s3:::nobody");
  EXPECT_EQ(error_of(answer), "404 NoSuchBucket");
  EXPECT_EQ((*parse_xml(answer.body)).name, "ErrorResponse");
  EXPECT_EQ((*parse_xml(answer.body)).find("Error")->get("Code"), "NoSuchBucket");
  EXPECT_EQ(listed("/v20180820/tags/arn:aws:s3:us-east-1:000000000000:accesspoint/a"),
            "501 NotImplemented");
  EXPECT_EQ(error_of(control("POST", kResource, tags(tag("aws:a", "1")))), "400 InvalidTag");
  EXPECT_EQ(error_of(control("POST", kResource, "<Tags/>")), "400 MalformedXML");
  EXPECT_EQ(error_of(control("PUT", kResource)), "405 MethodNotAllowed");
  EXPECT_EQ(error_of(control("DELETE", kResource)), "400 InvalidArgument");
  std::string many;
  for (int i = 0; i < 50; ++i) many += tag("k" + std::to_string(i), "v");
  EXPECT_EQ(control("POST", kResource, tags(many)).status, 204);
  EXPECT_EQ(error_of(control("POST", kResource, tags(tag("one", "more")))), "400 BadRequest");
}

TEST_F(S3ResourceTagsTest, AnObjectMayHaveSuchAPath) {
  EXPECT_EQ(ask("PUT", "/v20180820").status, 200);
  EXPECT_EQ(ask("PUT", "/v20180820/tags/arn:aws:s3:::bucket", {}, "content").status, 200);
  EXPECT_EQ(body_of(ask("GET", "/v20180820/tags/arn:aws:s3:::bucket")), "content");
}

}  // namespace
}  // namespace keelson::api::s3
