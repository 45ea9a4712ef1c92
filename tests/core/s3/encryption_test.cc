#include "core/s3/buckets/encryption.h"

#include "tests/core/s3/s3_fixture.h"

namespace keelson::api::s3 {
namespace {

class S3EncryptionTest : public S3Fixture {
 protected:
  const HttpHeaders::Field aes_ = {kEncryptionHeader, "AES256"};
  const std::vector<HttpRequest> requests_ = {
      make_request("PUT", "/bucket/new", {aes_}, "x"),
      make_request("PUT", "/bucket/key", {aes_, {"x-amz-copy-source", "bucket/key"}}),
      make_request("POST", "/bucket/new?uploads", {aes_}),
      make_request("PUT", "/bucket?encryption", {},
                   "<ServerSideEncryptionConfiguration><Rule><ApplyServerSideEncryptionByDefault>"
                   "<SSEAlgorithm>AES256</SSEAlgorithm></ApplyServerSideEncryptionByDefault>"
                   "</Rule></ServerSideEncryptionConfiguration>")};
};

TEST_F(S3EncryptionTest, IsRefusedOnPlainDisks) {
  EXPECT_EQ(put("x").headers.get(kEncryptionHeader), "");
  const auto version = store_.version;
  for (const HttpRequest& request : requests_) {
    const HttpResponse answer = ask(*s3_, request);
    EXPECT_EQ(error_of(answer), "501 NotImplemented") << request.target;
    EXPECT_NE(answer.body.find("--encrypted-at-rest"), Bytes::npos);
  }
  EXPECT_EQ(store_.version, version);
}

TEST_F(S3EncryptionTest, IsConfirmedForEveryObjectOnEncryptedDisks) {
  put("x");
  s3_ = make(nullptr, {.is_encrypted_at_rest = true});
  EXPECT_EQ(ask("HEAD", "/bucket/key").headers.get(kEncryptionHeader), "AES256");
  for (const HttpRequest& request : requests_) {
    const HttpResponse answer = ask(*s3_, request);
    EXPECT_EQ(answer.status, 200) << request.target;
    EXPECT_EQ(answer.headers.get(kEncryptionHeader), request.query == "encryption" ? "" : "AES256");
  }
  EXPECT_EQ(error_of(put("x", {{kEncryptionHeader, "aws:kms"}})), "501 NotImplemented");
  EXPECT_EQ(ask("GET", "/bucket?encryption").status, 200);
  s3_ = make(nullptr, {});
  EXPECT_EQ(ask("GET", "/bucket?encryption").status, 404);
}

}  // namespace
}  // namespace keelson::api::s3
