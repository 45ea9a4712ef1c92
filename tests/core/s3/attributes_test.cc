#include "core/s3/objects/objects.h"

#include "core/digest/checksums.h"
#include "tests/core/s3/s3_fixture.h"

namespace keelson::api::s3 {
namespace {

class S3AttributesTest : public S3Fixture {
 protected:
  HttpResponse attributes(const std::string& names) {
    return ask("GET", "/bucket/key?attributes", {{"x-amz-object-attributes", names}});
  }
};

TEST_F(S3AttributesTest, WhatIsAskedForIsToldAndNothingElse) {
  const std::string sum = base64_encode(digest(DigestKind::xxhash3, "abc"));
  ASSERT_EQ(
      put("abc", {{"x-amz-checksum-xxhash3", sum}, {"x-amz-storage-class", "STANDARD_IA"}}).status,
      200);
  const XmlElement all = xml_of(attributes("ETag,Checksum, ObjectParts,StorageClass,ObjectSize"));
  EXPECT_EQ(all.name, "GetObjectAttributesResponse");
  EXPECT_EQ(all.get("ETag"), to_hex(md5("abc")));
  EXPECT_EQ(all.find("Checksum")->get("ChecksumXXHASH3"), sum);
  EXPECT_EQ(all.find("ObjectParts"), nullptr);
  EXPECT_EQ(all.get("StorageClass"), "STANDARD_IA");
  EXPECT_EQ(all.get("ObjectSize"), "3");
  EXPECT_EQ(xml_of(attributes("ObjectSize")).children.size(), 1u);
}

class S3PartsTest : public S3Fixture {
 protected:
  S3PartsTest() : S3Fixture({.chunk_bytes = 8, .inline_bytes_max = 4, .part_bytes_min = 2}) {}

  static std::string sum(const std::string& text) {
    return base64_encode(digest(DigestKind::sha256, text));
  }

  void upload(const std::vector<std::string>& parts, bool with_checksums) {
    HttpHeaders algorithm;
    if (with_checksums) algorithm.add("x-amz-checksum-algorithm", "SHA256");
    const HttpResponse begun = ask("POST", "/bucket/key?uploads", algorithm);
    const std::string id(xml_of(begun).get("UploadId"));
    std::string list;
    for (std::size_t i = 0; i < parts.size(); ++i) {
      const std::string number = std::to_string(i + 1);
      HttpHeaders headers;
      if (with_checksums) headers.add("x-amz-checksum-sha256", sum(parts[i]));
      const HttpResponse part =
          ask("PUT", "/bucket/key?uploadId=" + id + "&partNumber=" + number, headers, parts[i]);
      list += "<Part><PartNumber>" + number + "</PartNumber><ETag>" +
              std::string(part.headers.get("ETag")) + "</ETag>" +
              (with_checksums ? "<ChecksumSHA256>" + sum(parts[i]) + "</ChecksumSHA256>" : "") +
              "</Part>";
    }
    EXPECT_EQ(ask("POST", "/bucket/key?uploadId=" + id, {},
                  "<CompleteMultipartUpload>" + list + "</CompleteMultipartUpload>")
                  .status,
              200);
  }

  XmlElement parts(HttpHeaders headers = {}) {
    headers.add("x-amz-object-attributes", "ObjectParts");
    return *xml_of(ask("GET", "/bucket/key?attributes", std::move(headers))).find("ObjectParts");
  }
};

TEST_F(S3PartsTest, PartsWithChecksumsAreListedInPages) {
  upload({"first part", "second", "3"}, /*with_checksums=*/true);
  const XmlElement first = parts({{"x-amz-max-parts", "2"}});
  EXPECT_EQ(first.get("PartsCount"), "3");
  EXPECT_EQ(first.get("MaxParts"), "2");
  EXPECT_EQ(first.get("IsTruncated"), "true");
  EXPECT_EQ(first.get("NextPartNumberMarker"), "2");
  EXPECT_EQ(first.find("Part")->get("Size"), "10");
  EXPECT_EQ(first.find("Part")->get("ChecksumSHA256"), sum("first part"));
  const XmlElement last = parts({{"x-amz-part-number-marker", "2"}});
  EXPECT_EQ(last.get("IsTruncated"), "false");
  EXPECT_EQ(last.find("Part")->get("PartNumber"), "3");
  EXPECT_EQ(last.find("Part")->get("ChecksumSHA256"), sum("3"));
  EXPECT_EQ(parts({{"x-amz-part-number-marker", "3"}}).find("Part"), nullptr);
  EXPECT_EQ(error_of(ask("GET", "/bucket/key?attributes",
                         {{"x-amz-object-attributes", "ETag"}, {"x-amz-max-parts", "-1"}})),
            "400 InvalidArgument");
}

TEST_F(S3PartsTest, APartComesWithItsOwnChecksum) {
  upload({"first part", "second"}, /*with_checksums=*/true);
  for (const std::string method : {"GET", "HEAD"}) {
    const HttpResponse part =
        ask(method, "/bucket/key?partNumber=2", {{"x-amz-checksum-mode", "ENABLED"}});
    EXPECT_EQ(part.status, 206);
    EXPECT_EQ(part.headers.get("x-amz-mp-parts-count"), "2");
    EXPECT_EQ(part.headers.get("Content-Range"), "bytes 10-15/16");
    EXPECT_EQ(part.headers.get("x-amz-checksum-sha256"), sum("second"));
    EXPECT_EQ(part.headers.get("x-amz-checksum-type"), "COMPOSITE");
  }
}

// Records of earlier releases have no checksums of parts, nor have uploads without any.
TEST_F(S3PartsTest, PartsWithoutChecksumsAreCounted) {
  upload({"first part", "second"}, /*with_checksums=*/false);
  EXPECT_EQ(parts().children.size(), 1u);
  EXPECT_EQ(parts().get("PartsCount"), "2");
  upload({"first part", "second"}, /*with_checksums=*/true);
  kv::VersionedValue& row = store_.values[object_record_key("bucket", "key")];
  ObjectRecord earlier = *ObjectRecord::decode(row.value);
  earlier.part_checksums.clear();
  row.value = earlier.encode();
  EXPECT_EQ(parts().children.size(), 1u);
  const HttpResponse part =
      ask("GET", "/bucket/key?partNumber=1", {{"x-amz-checksum-mode", "ENABLED"}});
  EXPECT_EQ(part.headers.find("x-amz-checksum-sha256"), nullptr);
  EXPECT_EQ(body_of(ask("GET", "/bucket/key?partNumber=1")), "first part");
}

TEST_F(S3AttributesTest, WhatIsNoAttributeAndWhatIsNoObjectAreRefused) {
  put("abc");
  EXPECT_EQ(error_of(attributes("Size")), "400 InvalidArgument");
  EXPECT_EQ(error_of(attributes("")), "400 InvalidArgument");
  EXPECT_EQ(error_of(ask("GET", "/bucket/other?attributes", {{"x-amz-object-attributes", "ETag"}})),
            "404 NoSuchKey");
}

}  // namespace
}  // namespace keelson::api::s3
