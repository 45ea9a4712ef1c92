// Names of S3's service model, and how the listener treats each: ignore, accept, or refuse by name
// with nothing changed (core/aws/setting_rule.h).
#include "tests/core/s3/s3_fixture.h"

namespace keelson::api::s3 {
namespace {

class S3ModelTest : public S3Fixture {
 protected:
  S3ModelTest() : S3Fixture({.is_encrypted_at_rest = true}) {
    ask("PUT", "/open", {{"x-amz-acl", "public-read"}});
    put("text");
  }

  // Expects the store to hold what the constructor put there, and nothing else.
  void expect_untouched(const std::string& what) {
    EXPECT_EQ(ask("GET", "/bucket/key").body, "text") << what;
    EXPECT_EQ(rows_with("s3/object/"), 1u) << what;
    EXPECT_EQ(rows_with("s3/bucket/"), 2u) << what;
    EXPECT_EQ(rows_with("s3/upload/"), 0u) << what;
  }
};

constexpr const char* kSubresources[] = {
    "abac",
    "accelerate",
    "acl",
    "analytics",
    "attributes",
    "cors",
    "delete",
    "encryption",
    "intelligent-tiering",
    "inventory",
    "legal-hold",
    "lifecycle",
    "location",
    "logging",
    "metadataConfiguration",
    "metadataTable",
    "metadataJournalTable",
    "metadataInventoryTable",
    "metrics",
    "notification",
    "object-lock",
    "ownershipControls",
    "policy",
    "policyStatus",
    "publicAccessBlock",
    "renameObject",
    "replication",
    "requestPayment",
    "restore",
    "retention",
    "select",
    "tagging",
    "torrent",
    "uploads",
    "versioning",
    "versions",
    "website",
    "uploadId",
    "versionId=x",
    "partNumber=1",
};

TEST_F(S3ModelTest, ASubresourceNeverMeansTheOperationWithoutIt) {
  for (const std::string name : kSubresources) {
    for (const std::string method : {"PUT", "POST", "DELETE"}) {
      for (const std::string target : {"/bucket", "/bucket/key", "/bucket/new", "/other"}) {
        const std::string line = method + " " + target + "?" + name;
        const HttpResponse answer = ask(method, target + "?" + name, {}, "x");
        const bool creates_upload = method == "POST" && name == "uploads" && answer.status == 200;
        const bool is_setting = method == "DELETE" && answer.status == 204;
        EXPECT_TRUE(answer.status >= 400 || creates_upload || is_setting) << line << answer.status;
        if (!creates_upload) expect_untouched(line);
        if (creates_upload) {
          const std::string id(parse_xml(answer.body)->get("UploadId"));
          ask("DELETE", target + "?uploadId=" + id);
        }
      }
    }
    // Reads with a parameter that the resource does not have are refused, too.
    EXPECT_EQ(ask("HEAD", "/bucket?" + name).status, 501) << name;
    if (name != "versionId=x" && name != "partNumber=1") {
      EXPECT_NE(ask("GET", "/bucket/key?" + name).body, "text") << name;
      EXPECT_EQ(ask("HEAD", "/bucket/key?" + name).status, 501) << name;
    }
  }
}

TEST_F(S3ModelTest, AMisspeltSubresourceDoesNotWrite) {
  for (const std::string query : {"Tagging", "ACL", "legal-Hold", "versionid=x", "uploadid=x",
                                  "x-amz-acl=public-read", "X-Amz-Meta-A=b"}) {
    for (const std::string method : {"PUT", "DELETE"}) {
      EXPECT_EQ(error_of(ask(method, "/bucket/key?" + query, {}, "x")), "501 NotImplemented");
      expect_untouched(method + " " + query);
    }
    EXPECT_EQ(ask("GET", "/bucket/key?" + query).body, "text") << query;
  }
}

struct Harmless {
  std::string method;
  std::string target;
  int status;
  HttpHeaders headers = {};
  std::string body = {};
};

const std::string kCreate = "<CreateBucketConfiguration>";

const std::vector<Harmless> kHarmless = {
    // Parameters that S3 does not know, or that another operation has.
    {"GET", "/bucket/key?v=2", 200},
    {"GET", "/bucket/key?1700000000", 200},
    {"GET", "/bucket/key?utm_source=mail&fbclid=a&id=7", 200},
    {"GET", "/bucket/key?session=abc", 200},
    {"GET", "/bucket/key?prefix=a&max-keys=x&list-type=3&start-after=b", 200},
    {"GET", "/bucket/key?response-set-cookie=a", 200},
    {"HEAD", "/bucket/key?V=2&X-Id=GetObject", 200},
    {"GET", "/bucket/key?AWSAccessKeyId=a&Signature=b&Expires=1", 200},
    {"GET", "/bucket?list-type=1&start-after=b", 200},
    {"GET", "/bucket?list-type=2&marker=a&_=1", 200},
    {"GET", "/bucket?location&v=1", 200},
    {"GET", "/?bucket-region=us-east-1&max-directory-buckets=5&v=1", 200},
    {"HEAD", "/bucket?v=1", 200},
    {"PUT", "/bucket/key?x-id=PutObject&Content-Type=a&AWSAccessKeyId=a", 200, {}, "text"},
    {"PUT", "/bucket?x-v=1", 200},
    {"DELETE", "/bucket/none?x-v=1", 204},
    {"POST", "/bucket/key?uploads&x-v=1", 200},
    // Headers.
    {"GET", "/bucket/key", 200, {{"x-amz-unknown", "1"}}},
    {"GET", "/bucket/key", 200, {{"x-amz-checksum-crc32", "AAAAAA=="}}},
    {"GET", "/bucket/key", 200, {{"X-AMZ-ACL", "nonsense"}, {"x-amz-storage-class", "GLACIER"}}},
    {"GET", "/bucket?list-type=2", 200, {{"x-amz-optional-object-attributes", "RestoreStatus"}}},
    {"GET", "/bucket", 200, {{"If-None-Match", "*"}, {"If-Match", "\"a\""}}},
    {"GET", "/bucket/key?tagging", 200, {{"If-Modified-Since", "Tue, 14 Nov 2023 22:13:20 GMT"}}},
    {"HEAD", "/bucket", 200, {{"If-Unmodified-Since", "Tue, 14 Nov 2000 22:13:20 GMT"}}},
    {"PUT", "/bucket/key", 200, {{"x-amz-server-side-encryption", "AES256"}}, "text"},
    {"PUT", "/bucket/key", 200, {{"x-amz-object-lock-legal-hold", "OFF"}}, "text"},
    {"PUT", "/bucket/key", 200, {{"x-amz-checksum-algorithm", "CRC32"}}, "text"},
    {"PUT", "/bucket/key", 200, {{"x-amz-metadata-directive", "REPLACE"}}, "text"},
    {"PUT", "/bucket/key", 200, {{"x-amz-bypass-governance-retention", "true"}}, "text"},
    {"PUT", "/bucket/key", 200, {{"x-amz-security-token", "of a session"}}, "text"},
    {"PUT", "/bucket/key?acl", 200, {{"x-amz-acl", "bucket-owner-full-control"}}},
    {"PUT", "/open/key", 200, {{"x-amz-acl", "public-read"}}, "text"},
    {"PUT", "/open/key?acl", 200, {{"x-amz-acl", "public-read"}}},
    {"PUT",
     "/bucket/copy",
     200,
     {{"x-amz-copy-source", "/bucket/key"},
      {"x-amz-source-expected-bucket-owner", "000000000000"}}},
    {"PUT",
     "/bucket/copy",
     200,
     {{"x-amz-copy-source", "/bucket/key"}, {"x-amz-checksum-crc32", "AAAAAA=="}}},
    {"DELETE", "/bucket/copy", 204, {{"x-amz-sdk-checksum-algorithm", "CRC32"}}},
    {"PUT", "/new-1", 200, {{"x-amz-bucket-object-lock-enabled", "False"}}},
    {"PUT", "/new-2", 200, {{"x-amz-bucket-namespace", "global"}}},
    {"DELETE", "/bucket/none", 204, {{"x-amz-request-payer", "requester"}}},
    // Elements of documents.
    {"PUT", "/new-3", 200, {}, kCreate + "<Colour>red</Colour></CreateBucketConfiguration>"},
    {"PUT",
     "/bucket/key?tagging",
     200,
     {},
     "<Tagging><Note/><TagSet><Tag><Key>a</Key><Value>b</Value><Kind>c</Kind></Tag></TagSet>"
     "</Tagging>"},
    {"PUT",
     "/bucket?cors",
     200,
     {},
     "<CORSConfiguration><Version>1</Version><CORSRule><AllowedOrigin>*</AllowedOrigin>"
     "<AllowedMethod>GET</AllowedMethod><Comment/></CORSRule></CORSConfiguration>"},
    // Lists of which a bucket never has any.
    {"GET", "/bucket?analytics", 200},
    {"GET", "/bucket?intelligent-tiering", 200},
    {"GET", "/bucket?inventory", 200},
    {"GET", "/bucket?metrics", 200},
};

TEST_F(S3ModelTest, WhatHasNoEffectIsAccepted) {
  for (const Harmless& one : kHarmless) {
    const HttpResponse answer = ask(one.method, one.target, one.headers, one.body);
    EXPECT_EQ(answer.status, one.status) << one.method << " " << one.target << answer.body;
  }
  EXPECT_EQ(ask("GET", "/bucket/key").body, "text");
  put("text", {{"x-amz-server-side-encryption", "AES256"}});
  EXPECT_EQ(ask("HEAD", "/bucket/key").headers.get("x-amz-server-side-encryption"), "AES256");
  EXPECT_EQ(ask("GET", "/bucket/key?response-set-cookie=a").headers.find("set-cookie"), nullptr);
}

const std::vector<Harmless> kMissing = {
    {"PUT", "/bucket/key", 501, {{"x-amz-acl", "public-read-write"}}},
    {"PUT", "/bucket/key", 501, {{"x-amz-grant-read", "id=x"}}},
    {"PUT", "/bucket/key", 501, {{"x-amz-server-side-encryption", "aws:kms"}}},
    {"PUT", "/bucket/key", 501, {{"x-amz-server-side-encryption-aws-kms-key-id", "k"}}},
    {"PUT", "/bucket/key", 501, {{"x-amz-server-side-encryption-context", "e30="}}},
    {"PUT", "/bucket/key", 501, {{"X-Amz-Server-Side-Encryption-Customer-Key", "k"}}},
    {"PUT", "/bucket/key", 501, {{"x-amz-storage-class", "DEEP_ARCHIVE"}}},
    {"PUT", "/bucket/key", 501, {{"x-amz-website-redirect-location", "/"}}},
    {"PUT", "/bucket/key", 501, {{"x-amz-write-offset-bytes", "4"}}},
    {"PUT", "/bucket/key", 501, {{"Content-Range", "bytes 0-0/4"}}},
    {"PUT", "/bucket/key", 501, {{"If-Unmodified-Since", "Tue, 14 Nov 2000 22:13:20 GMT"}}},
    {"PUT", "/bucket/key?acl", 501, {{"x-amz-acl", "public-read-write"}}},
    {"PUT",
     "/bucket/new",
     501,
     {{"x-amz-copy-source", "/bucket/key"}, {"x-amz-copy-source-range", "bytes=0-0"}}},
    {"POST", "/bucket/key?uploads", 501, {{"x-amz-storage-class", "GLACIER"}}},
    {"DELETE", "/bucket/key", 501, {{"x-amz-mfa", "1 2"}}},
    {"DELETE", "/bucket/key", 501, {{"x-amz-if-match-size", "7"}}},
    {"PUT", "/new", 501, {{"x-amz-grant-write", "id=x"}}},
    {"PUT",
     "/new",
     501,
     {},
     kCreate + "<Bucket><Type>Directory</Type></Bucket>"
               "</CreateBucketConfiguration>"},
    {"PUT", "/bucket?website", 501, {}, "<WebsiteConfiguration/>"},
    {"POST", "/bucket/key?restore", 501, {}, "<RestoreRequest/>"},
    {"POST", "/bucket/key?select&select-type=2", 501},
    {"GET", "/bucket?session", 501},
    {"GET", "/bucket/key?torrent", 501},
    {"GET", "/bucket/key", 501, {{"x-amz-server-side-encryption-customer-algorithm", "AES256"}}},
};

TEST_F(S3ModelTest, WhatIsMissingIsRefusedByNameAndNothingChanges) {
  for (const Harmless& one : kMissing) {
    const HttpResponse answer = ask(one.method, one.target, one.headers, one.body);
    EXPECT_EQ(error_of(answer), "501 NotImplemented") << one.method << " " << one.target;
    EXPECT_NE(answer.body.find("Nothing was changed."), std::string::npos) << answer.body;
    expect_untouched(one.method + " " + one.target);
  }
}

}  // namespace
}  // namespace keelson::api::s3
