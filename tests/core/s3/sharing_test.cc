// Copies that refer to the octets of their source, with chunks of a few octets; what the janitor
// leaves of them.
#include "core/s3/store/blobs.h"

#include "core/digest/checksums.h"
#include "core/http/xml.h"
#include "core/s3/jobs/janitor.h"
#include "tests/core/s3/s3_fixture.h"

namespace keelson::api::s3 {
namespace {

using namespace std::chrono_literals;

class S3SharingTest : public S3Fixture {
 protected:
  S3SharingTest() {
    s3_ = make(nullptr, options_);
    EXPECT_EQ(ask("PUT", "/other").status, 200);
    put(text_);
  }

  HttpResponse copy(const std::string& source, const std::string& to, HttpHeaders headers = {}) {
    headers.add("x-amz-copy-source", source);
    return ask("PUT", to, std::move(headers));
  }
  std::string read(const std::string& target) { return body_of(ask("GET", target)); }

  void collect() {
    EXPECT_TRUE(on_fiber([&] { return collector_.collect(); }).has_value());
  }
  // One pass condemns, one removes.
  void collect_all() {
    collect();
    clock_.advance_to(clock_.now() + 1h);
    collect();
  }
  std::size_t chunks() const { return rows_with("s3/chunk/"); }

  std::string begin_upload(const std::string& target) {
    return std::string(parse_xml(ask("POST", target + "?uploads").body)->get("UploadId"));
  }
  static std::string part_xml(int number, const std::string& octets) {
    return "<Part><PartNumber>" + std::to_string(number) + "</PartNumber><ETag>" +
           to_hex(md5(octets)) + "</ETag></Part>";
  }
  int complete(const std::string& target, const std::string& upload, const std::string& parts) {
    return ask("POST", target + "?uploadId=" + upload, {},
               "<CompleteMultipartUpload>" + parts + "</CompleteMultipartUpload>")
        .status;
  }

  const std::string text_ = "a body of four chunks, nearly";
  Options options_ = {.chunk_bytes = 8, .inline_bytes_max = 4, .part_bytes_min = 2};
  BucketStore s3_store_{store_, chance_};
  Janitor collector_{{clock_, scheduler_, s3_store_, options_}, leadership_, {}};

 private:
  FakeLeadership leadership_;
};

TEST_F(S3SharingTest, ACopyMovesNoOctetsAndOutlivesItsSource) {
  for (const std::string target : {"/bucket/copy", "/bucket/second"}) {
    ASSERT_EQ(copy("bucket/key", target).status, 200);
    EXPECT_EQ(ask("HEAD", target).headers.get("ETag"), '"' + to_hex(md5(text_)) + '"');
  }
  ASSERT_EQ(copy("bucket/second", "/bucket/copy%20of%20it").status, 200);
  EXPECT_EQ(chunks(), 4u);
  ask("DELETE", "/bucket/key");
  collect_all();
  for (const std::string target : {"/bucket/copy", "/bucket/second", "/bucket/copy%20of%20it"}) {
    EXPECT_EQ(read(target), text_) << target;
    ask("DELETE", target);
  }
  collect_all();
  EXPECT_EQ(chunks(), 0u);
  EXPECT_EQ(rows_with("s3/blob/"), 0u);
}

TEST_F(S3SharingTest, ACopyIntoAnotherBucketGetsItsOwnBytes) {
  ASSERT_EQ(copy("bucket/key", "/other/copy").status, 200);
  EXPECT_EQ(rows_with("s3/chunk/other/"), 4u);
  ask("DELETE", "/bucket/key");
  ASSERT_EQ(ask("DELETE", "/bucket").status, 204);
  collect_all();
  collect();
  EXPECT_EQ(rows_with("s3/buckets/bucket"), 0u);
  EXPECT_EQ(read("/other/copy"), text_);
}

TEST_F(S3SharingTest, WhoCopiesWhileTheCollectorJudgesIsFasterOrCopiesOctets) {
  ask("PUT", "/bucket/key", {}, "xyz");  // Nobody refers to the blob from here on.
  ObjectRecord before;
  before.head = {.size = text_.size(), .etag = to_hex(md5(text_))};
  Bytes blob;
  for (const auto& [key, value] : store_.values) {
    if (key.find("s3/blob/") != Bytes::npos) blob = blob_of_record(key);
  }
  before.pieces = {{.blob = blob, .size = text_.size(), .chunk_bytes = 8}};
  store_.values[object_record_key("bucket", "old")].value = before.encode();
  // The source goes when the copy has read it, and the janitor condemns the blob before the copy
  // is committed, or after it.
  for (const bool is_condemned_first : {false, true}) {
    int writes = 0;
    store_.before_execute = [&] {
      if (++writes != 1) return;
      store_.values.erase(object_record_key("bucket", "old"));
      if (is_condemned_first) collect();
    };
    EXPECT_EQ(copy("bucket/old", "/bucket/copy").status, 200);
    store_.before_execute = nullptr;
    collect_all();
    EXPECT_EQ(read("/bucket/copy"), text_) << is_condemned_first;
    store_.values[object_record_key("bucket", "old")].value = before.encode();
    if (!is_condemned_first) {
      ask("DELETE", "/bucket/copy");
    }
  }
}

TEST_F(S3SharingTest, PartsReferToRangesOfOnePiece) {
  const std::string upload = begin_upload("/bucket/whole");
  const std::string part = "/bucket/whole?uploadId=" + upload + "&partNumber=";
  for (const auto& [number, range] :
       {std::pair("1", "bytes=2-12"), std::pair("2", "bytes=12-28")}) {
    ASSERT_EQ(copy("/bucket/key", part + number, {{"x-amz-copy-source-range", range}}).status, 200);
  }
  EXPECT_EQ(chunks(), 4u);
  ask("DELETE", "/bucket/key");
  collect_all();
  ASSERT_EQ(complete("/bucket/whole", upload,
                     part_xml(1, text_.substr(2, 11)) + part_xml(2, text_.substr(12))),
            200);
  collect_all();
  const std::string whole = text_.substr(2, 11) + text_.substr(12);
  EXPECT_EQ(read("/bucket/whole"), whole);
  EXPECT_EQ(body_of(ask("GET", "/bucket/whole", {{"Range", "bytes=9-13"}})), whole.substr(9, 5));
  EXPECT_EQ(body_of(ask("GET", "/bucket/whole?partNumber=2")), text_.substr(12));

  // The whole of an object in parts is shared, and has the digest of all its octets.
  ASSERT_EQ(copy("/bucket/whole", "/bucket/again").status, 200);
  EXPECT_EQ(chunks(), 4u);
  const HttpResponse again = ask("HEAD", "/bucket/again");
  EXPECT_EQ(again.headers.get("ETag"), '"' + to_hex(md5(whole)) + '"');
  EXPECT_EQ(ask("GET", "/bucket/again?partNumber=2").status, 416) << "it is no upload in parts";
  EXPECT_EQ(read("/bucket/again"), whole);

  // A range over the end of a piece is copied.
  const std::string second = begin_upload("/bucket/second");
  ASSERT_EQ(copy("/bucket/whole", "/bucket/second?partNumber=1&uploadId=" + second,
                 {{"x-amz-copy-source-range", "bytes=9-13"}})
                .status,
            200);
  EXPECT_EQ(chunks(), 5u);
  ASSERT_EQ(complete("/bucket/second", second, part_xml(1, whole.substr(9, 5))), 200);
  EXPECT_EQ(read("/bucket/second"), whole.substr(9, 5));
}

TEST_F(S3SharingTest, ABlobWithTooManyOwnersIsCopied) {
  for (int i = 0; i < 1001; ++i) {
    ASSERT_EQ(copy("bucket/key", "/bucket/" + std::to_string(i)).status, 200);
  }
  EXPECT_EQ(chunks(), 12u) << "the first has a thousand owners, itself among them";
  for (int i = 0; i < 1001; ++i) ask("DELETE", "/bucket/" + std::to_string(i));
  collect_all();
  EXPECT_EQ(chunks(), 4u);
  ASSERT_EQ(copy("bucket/key", "/bucket/copy").status, 200);
  EXPECT_EQ(chunks(), 4u) << "those that are gone are forgotten";
}

}  // namespace
}  // namespace keelson::api::s3
