#include "core/s3/access/rights.h"

#include <gtest/gtest.h>

namespace keelson::api::s3 {
namespace {

// "s3:PutObject b/k, s3:PutObjectAcl b/k"
std::string rights(const std::string& method, const std::string& target, HttpHeaders headers = {}) {
  HttpRequest http;
  http.method = method;
  http.set_target(target);
  http.headers = std::move(headers);
  auto parameters = parse_query(http.query, /*plus_is_space=*/true);
  const auto request = parse_s3_request(http, *std::move(parameters), {});
  EXPECT_TRUE(request.has_value()) << method << " " << target;
  std::string text;
  for (const Right& right : rights_of(http, *request)) {
    text += (text.empty() ? "" : ", ") + right.action.substr(3) + " " + right.arn().substr(13);
  }
  return text;
}

TEST(S3Rights, AreNamedAsAtAws) {
  struct Row {
    std::string method, target, rights;
    HttpHeaders headers = {};
  };
  const Row rows[] = {
      {"GET", "/", "ListAllMyBuckets *"},
      {"PUT", "/b", "CreateBucket b"},
      {"PUT", "/b", "CreateBucket b, PutBucketAcl b", {{"x-amz-acl", "public-read"}}},
      {"PUT", "/b", "CreateBucket b", {{"x-amz-acl", "private"}}},
      {"PUT", "/b", "CreateBucket b", {{"x-amz-bucket-object-lock-enabled", "False"}}},
      {"PUT",
       "/b",
       "CreateBucket b, PutBucketObjectLockConfiguration b, PutBucketVersioning b",
       {{"x-amz-bucket-object-lock-enabled", "true"}}},
      {"PUT", "/b/k", "PutObject b/k, GetObject b/k", {{"If-Match", "abc"}}},
      {"PUT", "/b/k", "PutObject b/k", {{"x-amz-bypass-governance-retention", "true"}}},
      {"DELETE", "/b/k", "DeleteObject b/k, GetObject b/k", {{"If-Match", "abc"}}},
      {"DELETE", "/b/k", "DeleteObject b/k", {{"If-Match", "*"}}},
      {"HEAD", "/b", "ListBucket b"},
      {"GET", "/b?list-type=2&prefix=x", "ListBucket b"},
      {"GET", "/b?versions", "ListBucketVersions b"},
      {"GET", "/b?policy", "GetBucketPolicy b"},
      {"PUT", "/b?policy", "PutBucketPolicy b"},
      {"DELETE", "/b?policy", "DeleteBucketPolicy b"},
      {"GET", "/b?policyStatus", "GetBucketPolicyStatus b"},
      {"DELETE", "/b?encryption", "PutEncryptionConfiguration b"},
      {"DELETE", "/b?publicAccessBlock", "PutBucketPublicAccessBlock b"},
      {"DELETE", "/b?tagging", "PutBucketTagging b"},
      {"GET", "/b?versioning", "GetBucketVersioning b"},
      {"POST", "/b?delete", ""},
      {"GET", "/b/k", "GetObject b/k"},
      {"GET", "/b/k?versionId=null", "GetObjectVersion b/k"},
      {"HEAD", "/b/k?partNumber=1", "GetObject b/k"},
      {"GET", "/b/k?attributes", "GetObject b/k, GetObjectAttributes b/k"},
      {"PUT", "/b/a/b%20c", "PutObject b/a/b c"},
      {"PUT",
       "/b/k",
       "PutObject b/k, PutObjectAcl b/k, PutObjectTagging b/k",
       {{"x-amz-acl", "private"}, {"x-amz-tagging", "a=b"}}},
      {"PUT", "/b/k?partNumber=1&uploadId=0", "PutObject b/k", {{"x-amz-copy-source", "b/s"}}},
      {"PUT", "/b/k?acl", "PutObjectAcl b/k"},
      {"PUT", "/b/k?tagging&versionId=null", "PutObjectVersionTagging b/k"},
      {"DELETE", "/b/k", "DeleteObject b/k"},
      {"DELETE", "/b/k?versionId=null", "DeleteObjectVersion b/k"},
      {"DELETE",
       "/b/k",
       "DeleteObject b/k, BypassGovernanceRetention b/k",
       {{"x-amz-bypass-governance-retention", "true"}}},
      {"DELETE", "/b/k?uploadId=0", "AbortMultipartUpload b/k"},
      {"GET", "/b/k?uploadId=0", "ListMultipartUploadParts b/k"},
  };
  for (const Row& row : rows) {
    EXPECT_EQ(rights(row.method, row.target, row.headers), row.rights)
        << row.method << " " << row.target;
  }
}

}  // namespace
}  // namespace keelson::api::s3
