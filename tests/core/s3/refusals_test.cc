// Requests that must be refused and leave the store as it was, and odd ones that must work.
#include "core/kv/spread.h"
#include "tests/core/s3/s3_fixture.h"

namespace keelson::api::s3 {
namespace {

struct RefusedRequest {
  std::string method;
  std::string target;
  HttpHeaders headers = {};
  std::string body = {};
};

class S3RefusalsTest : public S3Fixture {
 protected:
  S3RefusalsTest() {
    store_.version = kv::timestamp_of(kNowMs).value;
    put("text");
    ask("PUT", "/locked", {{"x-amz-bucket-object-lock-enabled", "true"}});
    ask("PUT", "/locked/key", {}, "text");
    ask("PUT", "/enforced", {{"x-amz-object-ownership", "BucketOwnerEnforced"}});
    ask("PUT", "/enforced/key", {}, "text");
  }

  std::string contents() const {
    std::string all;
    for (const auto& [key, row] : store_.values) {
      if (key.find("s3/bucket") == key.npos && key.find("s3/object") == key.npos &&
          key.find("s3/upload") == key.npos) {
        continue;
      }
      all += key + row.value;
    }
    return all;
  }

  void expect_refused(int status, const std::vector<RefusedRequest>& requests) {
    for (const auto& [method, target, headers, body] : requests) {
      const std::string before = contents();
      const HttpResponse answer = ask(method, target, headers, body);
      const std::string what =
          method + " " + target + " " + body + (headers.size() == 0 ? "" : headers.begin()->name);
      EXPECT_EQ(answer.status, status) << what << answer.body;
      EXPECT_TRUE(contents() == before) << what;
    }
  }

  static RefusedRequest rule(const std::string& actions, const std::string& filter = "") {
    return {"PUT",
            "/bucket?lifecycle",
            {},
            "<LifecycleConfiguration><Rule><Status>Enabled</Status><Filter>" + filter +
                "</Filter>" + actions + "</Rule></LifecycleConfiguration>"};
  }
  static std::string transition(const std::string& when, const std::string& to = "GLACIER") {
    return "<Transition>" + when + "<StorageClass>" + to + "</StorageClass></Transition>";
  }
};

TEST_F(S3RefusalsTest, AWriteWithAnUnknownParameterOrHeaderDoesNothing) {
  for (const auto& [method, target] : {std::pair("PUT", "/bucket/key?"),
                                       {"DELETE", "/bucket/key?"},
                                       {"PUT", "/new?"},
                                       {"DELETE", "/locked?"},
                                       {"POST", "/bucket/key?uploads&"},
                                       {"PUT", "/bucket/key?acl&"},
                                       {"DELETE", "/bucket?policy&"}}) {
    for (const std::string query :
         {"annotation=&annotationName=a", "future", "future=1", "metadataAnnotationTable"}) {
      expect_refused(501, {{method, target + query}});
    }
    for (const char* const header :
         {"x-amz-object-lock-event-hold", "X-Amz-Object-Future", "x-amz-if-match-size",
          "x-amz-if-future", "If-Unmodified-Since", "If-Modified-Since", "x-amz-expected-future",
          "x-amz-copy-source-if-match", "x-amz-rename-source", "x-amz-checksum-future", "Expect"}) {
      expect_refused(501, {{method, target, {{header, "1"}}}});
    }
  }
  expect_refused(501, {{"GET", "/bucket/key?annotation"},
                       {"DELETE", "/bucket/key?tagging", {{"If-Match", "\"other\""}}},
                       {"DELETE", "/v20180820/accesspoint/a", {{"x-amz-account-id", "1"}}}});
}

TEST_F(S3RefusalsTest, AnUnknownElementThatMightProtectDataIsRefused) {
  expect_refused(
      501,
      {{"PUT",
        "/locked?object-lock",
        {},
        "<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled><Rule>"
        "<DefaultRetention><Mode>COMPLIANCE</Mode><Days>1</Days><DefaultEventHold><Days>9"
        "</Days></DefaultEventHold></DefaultRetention></Rule></ObjectLockConfiguration>"},
       {"PUT", "/locked/key?retention", {}, "<Retention><EventHold>ON</EventHold></Retention>"},
       rule("<Expiration><Days>1</Days><Unless>x</Unless></Expiration>")});
}

TEST_F(S3RefusalsTest, TheExpectedOwnerIsChecked) {
  const std::string other = "111111111111";
  for (const char* const method : {"GET", "PUT", "DELETE"}) {
    expect_refused(403, {{method, "/bucket/key", {{"x-amz-expected-bucket-owner", other}}}});
    expect_refused(400, {{method, "/bucket/key", {{"x-amz-expected-bucket-owner", "me"}}}});
  }
  expect_refused(
      403,
      {{"PUT",
        "/bucket/copy",
        {{"x-amz-copy-source", "bucket/key"}, {"x-amz-source-expected-bucket-owner", other}}}});
  EXPECT_EQ(put("new", {{"x-amz-expected-bucket-owner", "000000000000"}}).status, 200);
}

TEST_F(S3RefusalsTest, WhatS3CallsInvalidIsRefusedAtOnce) {
  const auto lock_until = [](const char* date) {
    return HttpHeaders{{"x-amz-object-lock-mode", "GOVERNANCE"},
                       {"x-amz-object-lock-retain-until-date", date}};
  };
  const std::string expiration = "<Expiration><Days>9</Days></Expiration>";
  expect_refused(400, {rule(transition("<Date>2040-01-01T12:00:00Z</Date>")),
                       rule(transition("<Days>1</Days>", "NONSENSE")),
                       rule(transition("<Days>-1</Days>")),
                       rule(transition("<Days>9</Days>") + expiration),
                       rule(transition("<Date>2040-01-01T00:00:00Z</Date>") + expiration),
                       rule(transition("<Days>1</Days>") + transition("<Days>2</Days>")),
                       rule(expiration,
                            "<And><ObjectSizeGreaterThan>5</ObjectSizeGreaterThan>"
                            "<ObjectSizeLessThan>5</ObjectSizeLessThan></And>"),
                       {"PUT", "/enforced?acl", {{"x-amz-acl", "private"}}},
                       {"PUT", "/enforced/key?acl", {{"x-amz-acl", "private"}}},
                       {"GET", "/bucket/key", {{"x-amz-server-side-encryption", "AES256"}}},
                       {"PUT", "/bucket/key", {{"x-amz-storage-class", "NONSENSE"}}},
                       {"PUT",
                        "/bucket/copy",
                        {{"x-amz-copy-source", "bucket/key"},
                         {"x-amz-copy-source-if-unmodified-since", "yesterday"}}},
                       {"POST", "/bucket/key?uploads", lock_until("2040-01-01T00:00:00Z")},
                       {"POST", "/locked/key?uploads", lock_until("2000-01-01T00:00:00Z")}});
}

TEST_F(S3RefusalsTest, ARequestForAnotherServiceIsRefusedByName) {
  for (const HttpHeaders& headers :
       {HttpHeaders{{"Authorization", "AWS4-HMAC-SHA256 Credential=K/1/r/scheduler/aws4_request"}},
        HttpHeaders{{"User-Agent", "aws-cli/2.9.19 Python/3 command/scheduler.delete-schedule"}}}) {
    expect_refused(400, {{"DELETE", "/bucket/key", headers}});
    EXPECT_NE(ask("PUT", "/bucket/key", headers).body.find("scheduler"), std::string::npos);
  }
}

TEST_F(S3RefusalsTest, ASpaceInTheQueryMayBeSentAsAPlusAndSignedAsAnEscape) {
  const auto credentials =
      Credentials::parse("[[credential]]\naccess_key = \"key\"\nsecret_key = \"secret\"\n");
  const auto checking = make(&*credentials, {});
  HttpRequest request = make_request("GET", "/bucket?prefix=a%20b", {{"Host", "s3.test"}});
  sign_request(request, {"key", "secret"}, kNowMs);
  request.set_target("/bucket?prefix=a+b");
  EXPECT_EQ(xml_of(ask(*checking, request)).get("Prefix"), "a b");
}

TEST_F(S3RefusalsTest, OddFormsThatS3AcceptsWork) {
  ask("PUT", "/bucket/a%20b", {}, "space");
  ask("PUT", "/bucket/a%2Bb", {}, "plus");
  for (const auto& [source, body] : {std::pair("bucket/a+b", "space"), {"bucket/a%2Bb", "plus"}}) {
    ask("PUT", "/bucket/copy", {{"x-amz-copy-source", source}});
    EXPECT_EQ(ask("GET", "/bucket/copy").body, body);
  }
  const std::string id(xml_of(ask("POST", "/bucket/key?uploads")).get("UploadId"));
  const std::string etag(ask("PUT", "/bucket/key?partNumber=1&uploadId=" + id).headers.get("ETag"));
  const std::string parts = "<CompletedMultipartUpload><Part><PartNumber>1</PartNumber><ETag>" +
                            etag + "</ETag></Part></CompletedMultipartUpload>";
  EXPECT_EQ(ask("POST", "/bucket/key?uploadId=" + id, {}, parts).status, 200);
  const std::string marker(ask("DELETE", "/locked/key").headers.get("x-amz-version-id"));
  EXPECT_NE(ask("HEAD", "/locked/key?versionId=" + marker).headers.get("Last-Modified"), "");
  // The prefix of a name does not count towards the 2 KiB of metadata.
  EXPECT_EQ(put("", {{"x-amz-meta-a", std::string(2047, 'x')}}).status, 200);
  EXPECT_EQ(put("", {{"x-amz-meta-a", std::string(2048, 'x')}}).status, 400);
}

}  // namespace
}  // namespace keelson::api::s3
