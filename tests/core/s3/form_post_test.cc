#include "core/s3/objects/form_post.h"

#include "core/digest/checksums.h"
#include "tests/core/s3/s3_fixture.h"

namespace keelson::api::s3 {
namespace {

class S3FormPostTest : public S3Fixture {
 protected:
  S3FormPostTest() : S3Fixture({.chunk_bytes = 8, .inline_bytes_max = 4, .part_bytes_min = 2}) {
    credentials_.add("key", "secret");
    closed_ = make(&credentials_, {});
  }

  static std::string form_of(const Fields& fields, const std::string& file,
                             const std::string& file_name = "a;b.txt") {
    std::string form;
    for (const auto& [name, value] : fields) {
      form += "--limit\r\nContent-Disposition: form-data; name=\"" + name + "\"\r\n\r\n" + value +
              "\r\n";
    }
    return form + "--limit\r\nContent-Disposition: form-data; name=\"file\"; filename=\"" +
           file_name + "\"\r\nContent-Type: text/plain\r\n\r\n" + file + "\r\n--limit--\r\n";
  }

  HttpResponse post(S3Adapter& s3, const std::string& form) {
    return ask(s3, make_request("POST", "/bucket",
                                {{"Content-Type", "multipart/form-data; boundary=limit"}}, form));
  }

  // The policy's conditions, signed by "key".
  static Fields signed_fields(const std::string& conditions, Fields fields) {
    const std::string policy = base64_encode(
        R"({"expiration":"2023-11-14T23:00:00.000Z","conditions":[)" + conditions + "]}");
    const std::string credential = "key/20231114/us-east-1/s3/aws4_request";
    const Bytes key = derive_signing_key("secret", "20231114", "us-east-1", "s3");
    fields.push_back({"Policy", policy});
    fields.push_back({"X-Amz-Algorithm", "AWS4-HMAC-SHA256"});
    fields.push_back({"X-Amz-Credential", credential});
    fields.push_back({"X-Amz-Date", "20231114T000000Z"});
    fields.push_back({"X-Amz-Signature", to_hex(hmac_sha256(key, policy))});
    return fields;
  }

  static constexpr const char* kUsual =
      R"({"bucket":"bucket"},["starts-with","$key","up/"],["starts-with","$x-amz-credential",""],)"
      R"({"x-amz-algorithm":"AWS4-HMAC-SHA256"},["eq","$x-amz-date","20231114T000000Z"],)"
      R"(["content-length-range",3,20])";

  Credentials credentials_;
  std::unique_ptr<S3Adapter> closed_;
};

TEST_F(S3FormPostTest, AnOpenListenerTakesTheFileWithWhatTheFormSaysOfIt) {
  const std::string file = "--limi\r\n--limi and more than one chunk";
  const HttpResponse answer = post(*s3_, form_of({{"key", "up/${filename}"},
                                                  {"Content-Type", "text/x"},
                                                  {"x-amz-meta-a", "b"},
                                                  {"success_action_status", "201"}},
                                                 file));
  EXPECT_EQ(answer.status, 201) << answer.body;
  EXPECT_EQ(parse_xml(answer.body)->get("Key"), "up/a;b.txt");
  HttpResponse got = ask("GET", "/bucket/up/a%3Bb.txt");
  EXPECT_EQ(got.headers.get("Content-Type"), "text/x");
  EXPECT_EQ(got.headers.get("x-amz-meta-a"), "b");
  EXPECT_EQ(body_of(std::move(got)), file);
}

TEST_F(S3FormPostTest, ASignedPolicyLetsInWhatItNamesAndNothingElse) {
  const auto answer = [&](const std::string& conditions, Fields fields, const std::string& file) {
    return error_of(post(*closed_, form_of(signed_fields(conditions, std::move(fields)), file)));
  };
  EXPECT_EQ(answer(kUsual, {{"key", "up/1"}}, "1234"), "204 ");
  EXPECT_EQ(body_of(ask("GET", "/bucket/up/1")), "1234");
  EXPECT_EQ(answer(kUsual, {{"key", "down/1"}}, "1234"), "403 AccessDenied");
  EXPECT_EQ(answer(kUsual, {{"key", "up/1"}, {"x-amz-meta-a", "b"}}, "1234"), "403 AccessDenied");
  EXPECT_EQ(answer(kUsual, {{"key", "up/2"}}, "12"), "400 EntityTooSmall");
  EXPECT_EQ(answer(kUsual, {{"key", "up/2"}}, std::string(21, 'x')), "400 EntityTooLarge");
  EXPECT_EQ(answer("7", {{"key", "up/2"}}, "1234"), "400 InvalidPolicyDocument");
  EXPECT_EQ(ask("GET", "/bucket/up/2").status, 404);
  EXPECT_EQ(error_of(post(*closed_, form_of({{"key", "up/1"}}, "1234"))), "403 AccessDenied");
  Fields forged = signed_fields(kUsual, {{"key", "up/1"}});
  forged.back().value[0] = forged.back().value[0] == 'a' ? 'b' : 'a';
  EXPECT_EQ(error_of(post(*closed_, form_of(forged, "1234"))), "403 SignatureDoesNotMatch");
  clock_.advance_to(clock_.now() + std::chrono::hours(1));
  EXPECT_EQ(answer(kUsual, {{"key", "up/1"}}, "1234"), "403 AccessDenied") << "it has expired";
}

TEST_F(S3FormPostTest, ConditionsAreCheckedAgainstWhatIsWritten) {
  const std::string usual = kUsual, any_bucket = usual.substr(usual.find(',') + 1);
  const std::string image = usual + R"(,["starts-with","$Content-Type","image/"])";
  const std::tuple<std::string, Fields, int> rows[] = {
      {usual, {{"bucket", "bucket"}}, 204},
      {any_bucket + R"(,{"bucket":"other"})", {{"bucket", "other"}}, 403},
      {any_bucket, {}, 403},
      {image, {{"Content-Type", "image/png, image/gif"}}, 204},
      {image, {{"Content-Type", "image/png, text/html"}}, 403},
      {usual + R"(,{"acl":"private"},["starts-with","$x-amz-acl",""])",
       {{"x-amz-acl", "public-read"}, {"acl", "private"}},
       400}};
  for (auto [conditions, fields, status] : rows) {
    fields.push_back({"key", "up/1"});
    EXPECT_EQ(post(*closed_, form_of(signed_fields(conditions, fields), "1234")).status, status)
        << conditions;
  }
}

TEST_F(S3FormPostTest, TheFilesNameIsPutInBeforeThePolicyIsJudged) {
  const auto send = [&](const Fields& fields, const std::string& name) {
    const std::string conditions = std::string(kUsual) + R"(,["starts-with","$x-amz-meta-a",""])";
    return error_of(post(*closed_, form_of(signed_fields(conditions, fields), "1234", name)));
  };
  EXPECT_EQ(send({{"key", "up/${filename}"}, {"x-amz-meta-a", "${filename}, ${filename}"}},
                 "C:/tmp\\up/photo.jpg"),
            "204 ");
  EXPECT_EQ(ask("HEAD", "/bucket/up/photo.jpg").headers.get("x-amz-meta-a"),
            "photo.jpg, photo.jpg");
  EXPECT_EQ(send({{"key", "${filename}"}, {"x-amz-meta-a", ""}}, "up/1"), "403 AccessDenied");
  EXPECT_EQ(error_of(post(*s3_, form_of({{"key", std::string(11'000, 'k') + "${filename}"}}, "x",
                                        std::string(10'000, 'n')))),
            "400 BadRequest");
}

TEST_F(S3FormPostTest, AFieldMeansWhatTheHeaderOfAPutMeans) {
  const auto send = [&](Fields fields) {
    fields.push_back({"key", "k"});
    return error_of(post(*s3_, form_of(fields, "1234")));
  };
  EXPECT_EQ(send({{"acl", "public-read-write"}}), "501 NotImplemented");
  EXPECT_EQ(send({{"acl", "nonsense"}}), "400 InvalidArgument");
  EXPECT_EQ(send({{"x-amz-storage-class", "GLACIER"}}), "501 NotImplemented");
  EXPECT_EQ(send({{"x-amz-copy-source", "/bucket/other"}}), "501 NotImplemented");
  EXPECT_EQ(send({{"tagging", "<Tagging/>"}}), "400 MalformedXML");
  EXPECT_EQ(ask("HEAD", "/bucket/k").status, 404);
  const std::string tags =
      "<Tagging><TagSet><Tag><Key>a b</Key><Value>c+d=e</Value></Tag></TagSet></Tagging>";
  EXPECT_EQ(send({{"acl", "private"}, {"tagging", tags}, {"submit", "Upload"}}), "204 ");
  const XmlElement kept = xml_of(ask("GET", "/bucket/k?tagging"));
  EXPECT_EQ(kept.find("TagSet")->find("Tag")->get("Key"), "a b");
  EXPECT_EQ(kept.find("TagSet")->find("Tag")->get("Value"), "c+d=e");
  EXPECT_EQ(error_of(ask("POST", "/bucket?torrent",
                         {{"Content-Type", "multipart/form-data; boundary=limit"}},
                         form_of({{"key", "t"}}, "x"))),
            "501 NotImplemented");
}

TEST_F(S3FormPostTest, WhatIsNoFormIsRefused) {
  EXPECT_EQ(error_of(ask("POST", "/bucket", {}, "x")), "412 PreconditionFailed");
  for (const std::string& form :
       {std::string(), std::string("--limit--\r\n"), std::string("--limit\r\n\r\nx\r\n--limit--"),
        form_of({{"key", "k"}}, "x").substr(0, 60),
        form_of({{"a", std::string(30'000, 'x')}}, "x")}) {
    EXPECT_EQ(error_of(post(*s3_, form)), "400 BadRequest") << form.substr(0, 80);
  }
  EXPECT_EQ(error_of(post(*s3_, form_of({{"a", "b"}}, "x"))), "400 InvalidArgument") << "no key";
}

}  // namespace
}  // namespace keelson::api::s3
