#include "core/s3/store/versions.h"

#include <gtest/gtest.h>

#include "tests/core/s3/s3_fixture.h"

namespace keelson::api::s3 {
namespace {

class S3VersionsTest : public S3Fixture {
 protected:
  HttpResponse set_versioning(const std::string& status) {
    return ask(
        "PUT", "/bucket?versioning", {},
        "<VersioningConfiguration><Status>" + status + "</Status></VersioningConfiguration>");
  }
  // The id of the version that was made.
  std::string put_version(const std::string& body) {
    const HttpResponse answer = put(body);
    EXPECT_EQ(answer.status, 200) << answer.body;
    return std::string(answer.headers.get("x-amz-version-id"));
  }
  std::string read(const std::string& id = {}) {
    HttpResponse answer = ask("GET", "/bucket/key" + (id.empty() ? "" : "?versionId=" + id));
    if (answer.status != 200) return error_of(answer);
    return body_of(std::move(answer));
  }
  HttpResponse remove(const std::string& id = {}) {
    HttpResponse answer = ask("DELETE", "/bucket/key" + (id.empty() ? "" : "?versionId=" + id));
    EXPECT_EQ(answer.status, 204) << answer.body;
    return answer;
  }
  // "*key marker, key null": the latest have a star, ids are left out unless they are "null".
  std::string list(const std::string& query = {}) {
    std::string text;
    for (const XmlElement& each : xml_of(ask("GET", "/bucket?versions" + query)).children) {
      const bool is_marker = each.name == "DeleteMarker";
      if (!is_marker && each.name != "Version") continue;
      text += text.empty() ? "" : ", ";
      if (each.get("IsLatest") == "true") text += "*";
      text += std::string(each.get("Key"));
      if (is_marker) text += " marker";
      if (each.get("VersionId") == "null") text += " null";
    }
    return text;
  }
};

TEST_F(S3VersionsTest, EachUploadMakesAVersionOnceVersionsAreOn) {
  EXPECT_EQ(put_version("before"), "");
  EXPECT_EQ(set_versioning("Enabled").status, 200);
  EXPECT_EQ(xml_of(ask("GET", "/bucket?versioning")).get("Status"), "Enabled");
  EXPECT_EQ(ask("GET", "/bucket/key").headers.get("x-amz-version-id"), "null");
  const std::string first = put_version("first");
  const std::string second = put_version("second");
  EXPECT_EQ(read(), "second");
  EXPECT_EQ(read(first), "first");
  EXPECT_EQ(read(second), "second");
  EXPECT_EQ(read("null"), "before");
  EXPECT_EQ(list(), "*key, key, key null");
  remove(second);
  EXPECT_EQ(read(), "first");
  EXPECT_EQ(error_of(ask("GET", "/bucket/key?versionId=" + second)), "404 NoSuchVersion");
  remove(first);
  EXPECT_EQ(read(), "before");
  EXPECT_EQ(list(), "*key null");
  remove("null");
  EXPECT_EQ(read(), "404 NoSuchKey");
  EXPECT_EQ(list(), "");
  EXPECT_EQ(ask("DELETE", "/bucket").status, 204);
  EXPECT_EQ(rows_with("s3/place/"), 0U);
  EXPECT_EQ(rows_with("s3/version"), 0U);
}

TEST_F(S3VersionsTest, DeletePutsAMarkerOnTop) {
  set_versioning("Enabled");
  const std::string first = put_version("first");
  const HttpResponse deleted = remove();
  EXPECT_EQ(deleted.headers.get("x-amz-delete-marker"), "true");
  const std::string marker(deleted.headers.get("x-amz-version-id"));
  const HttpResponse missing = ask("GET", "/bucket/key");
  EXPECT_EQ(error_of(missing), "404 NoSuchKey");
  EXPECT_EQ(missing.headers.get("x-amz-delete-marker"), "true");
  EXPECT_EQ(missing.headers.get("x-amz-version-id"), marker);
  const HttpResponse itself = ask("GET", "/bucket/key?versionId=" + marker);
  EXPECT_EQ(error_of(itself), "405 MethodNotAllowed");
  EXPECT_EQ(itself.headers.get("Allow"), "DELETE");
  const std::string above(remove().headers.get("x-amz-version-id"));
  EXPECT_EQ(list(), "*key marker, key marker, key");
  EXPECT_EQ(error_of(ask("DELETE", "/bucket")), "409 BucketNotEmpty");
  EXPECT_EQ(xml_of(ask("GET", "/bucket?list-type=2")).get("KeyCount"), "0");
  remove(marker);
  EXPECT_EQ(read(), "404 NoSuchKey");
  EXPECT_EQ(remove(above).headers.get("x-amz-delete-marker"), "true");
  EXPECT_EQ(read(), "first");
  remove(first);
  EXPECT_EQ(list(), "");
  EXPECT_EQ(remove().headers.get("x-amz-delete-marker"), "true") << "on nothing, too";
  EXPECT_EQ(list(), "*key marker");
}

TEST_F(S3VersionsTest, WhileSuspendedThereIsOneNullVersion) {
  put("before");
  set_versioning("Enabled");
  const std::string first = put_version("first");
  EXPECT_EQ(set_versioning("Suspended").status, 200);
  EXPECT_EQ(put_version("second"), "");
  EXPECT_EQ(list(), "*key null, key");
  EXPECT_EQ(put_version("third"), "");
  EXPECT_EQ(read("null"), "third");
  EXPECT_EQ(remove().headers.get("x-amz-version-id"), "null");
  EXPECT_EQ(list(), "*key marker null, key");
  remove();
  EXPECT_EQ(list(), "*key marker null, key");
  set_versioning("Enabled");
  put("fourth");
  EXPECT_EQ(list(), "*key, key marker null, key");
  set_versioning("Suspended");
  put("fifth");
  EXPECT_EQ(list(), "*key null, key, key");
  EXPECT_EQ(read(first), "first");
}

TEST_F(S3VersionsTest, SuspendedFromTheBeginning) {
  put("before");
  EXPECT_EQ(set_versioning("Suspended").status, 200);
  remove();
  remove();
  EXPECT_EQ(list(), "*key marker null");
  put("after");
  EXPECT_EQ(list(), "*key null");
}

TEST_F(S3VersionsTest, WhatCannotBeSetIsRefused) {
  EXPECT_EQ(error_of(set_versioning("")), "400 MalformedXML");
  EXPECT_EQ(error_of(set_versioning("Off")), "400 MalformedXML");
  const std::string mfa = "<VersioningConfiguration><Status>Enabled</Status><MfaDelete>";
  EXPECT_EQ(error_of(ask("PUT", "/bucket?versioning", {},
                         mfa + "Enabled</MfaDelete></VersioningConfiguration>")),
            "501 NotImplemented");
  EXPECT_EQ(
      ask("PUT", "/bucket?versioning", {}, mfa + "Disabled</MfaDelete></VersioningConfiguration>")
          .status,
      200);
}

TEST_F(S3VersionsTest, AnUploadInFlightReplacesNothingOnceVersionsAreOn) {
  put("first");
  bool is_first = true;
  store_.before_execute = [&] {
    if (!std::exchange(is_first, false)) return;
    store_.before_execute = {};
    const BucketRecord record{.has_versions = true};
    store_.values[versioning_record_key("bucket")] = {
        VersioningRecord{VersioningRecord::State::enabled}.encode(), 1000};
    store_.values[bucket_record_key("bucket")] = {record.encode(), 1000};
  };
  const std::string large(10'000, 'x');
  put(large);
  EXPECT_TRUE(read() == large);
  EXPECT_EQ(read("null"), "first");
}

TEST_F(S3VersionsTest, ConditionsJudgeTheCurrentVersion) {
  set_versioning("Enabled");
  EXPECT_EQ(put("a", {{"If-None-Match", "*"}}).status, 200);
  EXPECT_EQ(error_of(put("b", {{"If-None-Match", "*"}})), "412 PreconditionFailed");
  remove();
  EXPECT_EQ(error_of(put("b", {{"If-Match", "*"}})), "404 NoSuchKey") << "a marker is no object";
  EXPECT_EQ(put("b", {{"If-None-Match", "*"}}).status, 200);
}

TEST_F(S3VersionsTest, ManyAreDeletedAtOnce) {
  set_versioning("Enabled");
  const std::string first = put_version("first");
  const auto remove_all = [&](const std::string& objects) {
    const std::string xml = "<Delete>" + objects + "</Delete>";
    return xml_of(ask("POST", "/bucket?delete", {{"Content-MD5", base64_encode(md5(xml))}}, xml));
  };
  const XmlElement made = remove_all("<Object><Key>key</Key></Object>");
  EXPECT_EQ(made.find("Deleted")->get("DeleteMarker"), "true");
  const std::string marker(made.find("Deleted")->get("DeleteMarkerVersionId"));
  const XmlElement gone =
      remove_all("<Object><Key>key</Key><VersionId>" + marker +
                 "</VersionId></Object><Object><Key>key</Key>"
                 "<VersionId>" +
                 first +
                 "</VersionId></Object><Object><Key>key</Key><VersionId>x</VersionId>"
                 "</Object>");
  ASSERT_EQ(gone.children.size(), 3U);
  EXPECT_EQ(gone.children[0].get("DeleteMarkerVersionId"), marker);
  EXPECT_EQ(gone.children[1].get("VersionId"), first);
  EXPECT_EQ(gone.children[1].find("DeleteMarker"), nullptr);
  EXPECT_EQ(gone.children[2].get("Code"), "NoSuchVersion");
  EXPECT_EQ(list(), "");
}

TEST_F(S3VersionsTest, AnOldVersionIsRestoredByACopy) {
  set_versioning("Enabled");
  const std::string body(10'000, 'a');
  const std::string first = put_version(body);
  put("second");
  const HttpResponse copied =
      ask("PUT", "/bucket/key", {{"x-amz-copy-source", "bucket/key?versionId=" + first}});
  EXPECT_EQ(copied.status, 200) << copied.body;
  EXPECT_EQ(copied.headers.get("x-amz-copy-source-version-id"), first);
  EXPECT_NE(copied.headers.get("x-amz-version-id"), first);
  EXPECT_TRUE(read() == body);
  const std::string marker(remove().headers.get("x-amz-version-id"));
  const auto copy_error = [&](const std::string& source) {
    return error_of(ask("PUT", "/bucket/copy", {{"x-amz-copy-source", source}}));
  };
  EXPECT_EQ(copy_error("bucket/key"), "404 NoSuchKey");
  EXPECT_EQ(copy_error("bucket/key?versionId=" + marker), "400 InvalidRequest");
}

TEST_F(S3VersionsTest, TagsAreOfOneVersion) {
  set_versioning("Enabled");
  const std::string first = put_version("first");
  put("second");
  const std::string target = "/bucket/key?tagging&versionId=" + first;
  const std::string tags =
      "<Tagging><TagSet><Tag><Key>a</Key><Value>b</Value></Tag></TagSet></Tagging>";
  EXPECT_EQ(ask("PUT", target, {}, tags).headers.get("x-amz-version-id"), first);
  EXPECT_NE(ask("GET", target).body.find("<Key>a</Key>"), Bytes::npos);
  EXPECT_EQ(ask("GET", "/bucket/key?tagging").body.find("<Key>a</Key>"), Bytes::npos);
  EXPECT_EQ(read(first), "first");
}

}  // namespace
}  // namespace keelson::api::s3
