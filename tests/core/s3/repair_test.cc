// Buckets after a part of the store has gone back in time.
#include "core/digest/checksums.h"
#include "core/http/xml.h"
#include "core/s3/jobs/bucket_repair.h"
#include "core/s3/jobs/janitor.h"
#include "core/s3/store/blobs.h"
#include "tests/core/aws/repair_fixture.h"
#include "tests/core/s3/s3_fixture.h"

namespace keelson::api::s3 {
namespace {

using namespace std::chrono_literals;
using Findings = Recoveries::Findings;

Options small_chunks() {
  return {.chunk_bytes = 8, .inline_bytes_max = 4, .part_bytes_min = 2};
}

class S3RepairTest : public S3Fixture {
 protected:
  S3RepairTest() : S3Fixture(small_chunks()) { EXPECT_EQ(ask("PUT", "/other").status, 200); }

  Findings repair() {
    s3_ = make(nullptr, small_chunks());
    return recoveries_.repair([](RepairPass& pass) -> Result<void> {
      TRY(repair_buckets(pass));
      return repair_objects(pass);
    });
  }
  // One pass condemns, one removes, and one forgets buckets.
  void collect_all() {
    for (int pass = 0; pass < 3; ++pass) {
      EXPECT_TRUE(on_fiber([&] { return collector_.collect(); }).has_value());
      clock_.advance_to(clock_.now() + 2h);
    }
  }

  void write(const std::string& target, const std::string& body) {
    EXPECT_EQ(ask("PUT", target, {}, body).status, 200) << target;
  }
  void copy(const std::string& source, const std::string& target) {
    EXPECT_EQ(ask("PUT", target, {{"x-amz-copy-source", source}}).status, 200);
  }
  std::string read(const std::string& target) { return body_of(ask("GET", target)); }
  bool is_listed(const std::string& bucket) {
    return ask("GET", "/").body.find("<Name>" + bucket + "<") != std::string::npos;
  }

  // Copies an object as earlier releases did, which shared bytes across buckets.
  void copy_as_before(const std::string& key) {
    const Bytes source = store_.values.at(object_record_key("bucket", key)).value;
    ObjectRecord record = *ObjectRecord::decode(source);
    kv::VersionedValue& row = store_.values.at(blob_record_key("bucket", record.pieces.at(0).blob));
    BlobRecord blob = *BlobRecord::decode(row.value);
    blob.owners.push_back({.bucket = "other", .key = key, .upload = Bytes(kIdBytes, 'w')});
    row = {blob.encode(), ++store_.version};
    record.pieces.at(0).bucket = "bucket";
    store_.values[object_record_key("other", key)] = {record.encode(), store_.version};
  }

  // Reads and deletes all that the bucket lists, and then the bucket.
  void expect_whole_and_removable() {
    const bool exists = ask("HEAD", "/bucket").status == 200;
    ASSERT_EQ(is_listed("bucket"), exists);
    if (exists) {
      for (const XmlElement& entry : xml_of(ask("GET", "/bucket?versions")).children) {
        if (entry.name != "Version" && entry.name != "DeleteMarker") continue;
        const std::string object = "/bucket/" + std::string(entry.get("Key"));
        const std::string version = object + "?versionId=" + std::string(entry.get("VersionId"));
        if (entry.name == "Version") {
          EXPECT_EQ('"' + to_hex(md5(read(version))) + '"', entry.get("ETag")) << version;
          EXPECT_EQ(read(object), read(version)) << "the newest one that is left is current";
        } else {
          EXPECT_EQ(ask("GET", object).status, 404);
        }
        EXPECT_EQ(ask("DELETE", version).status, 204) << version;
      }
      EXPECT_EQ(ask("DELETE", "/bucket").status, 204);
    }
    collect_all();
    for (const auto& [key, value] : store_.values) {
      EXPECT_NE(parse_bucket_key(key).bucket, "bucket") << testing::PrintToString(key);
    }
  }

  const std::string text_ = "a body of four chunks, nearly";
  Recoveries recoveries_{store_, chance_};

 private:
  FakeLeadership leadership_;
  Options options_ = small_chunks();
  BucketStore s3_store_{store_, chance_};
  Janitor collector_{{clock_, scheduler_, s3_store_, options_}, leadership_, {}};
};

TEST_F(S3RepairTest, WhateverIsLostAllThatIsListedCanBeReadAndRemoved) {
  write("/bucket/old", text_);
  write("/bucket/gone", "soon gone, with its chunks");
  recoveries_.note_moment();
  copy("bucket/old", "/bucket/copy");
  ask("DELETE", "/bucket/gone");
  write("/bucket?versioning",
        "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>");
  write("/bucket/old", "a second version");
  recoveries_.note_moment();
  collect_all();
  ask("DELETE", "/bucket/copy");
  ask("DELETE", "/bucket/old?versionId=null");
  write("/bucket/old", "tiny");
  const std::string upload(parse_xml(ask("POST", "/bucket/parts?uploads").body)->get("UploadId"));
  write("/bucket/parts?partNumber=1&uploadId=" + upload, text_);
  recoveries_.note_moment();

  std::set<Bytes> cuts{Recoveries::everything().from, Recoveries::everything().to};
  for (const auto& [key, value] : store_.values) {
    if (parse_bucket_key(key).bucket == "bucket") cuts.insert(key.substr(0, key.find("/bucket")));
  }
  Findings all;
  recoveries_.for_each_loss(cuts, [&] {
    all.merge(repair());
    EXPECT_EQ(repair(), Findings());
    collect_all();
    expect_whole_and_removable();
  });
  for (const char* const finding :
       {"bucket_lost bucket", "bytes_kept bucket", "object_lost bucket old",
        "part_lost bucket parts", "settings_lost bucket", "versions_corrected bucket"}) {
    EXPECT_TRUE(all.contains(finding)) << finding;
  }
}

TEST_F(S3RepairTest, ABucketKeepsVersionsAgainIfOnlyAnObjectShowsThatItDid) {
  auto rows = store_.values;
  write("/bucket?versioning",
        "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>");
  for (const char* const body : {"lost", "kept"}) write("/bucket/key", body);
  const Bytes object = object_record_key("bucket", "key");
  rows[object] = store_.values.at(object);
  recoveries_.lose(all_places("bucket"), 0);
  store_.values = rows;
  repair();
  EXPECT_NE(read("/bucket?versioning").find("<Status>"), std::string::npos);
}

TEST_F(S3RepairTest, BucketsThatTheListHasLostAreListedAndCollected) {
  write("/bucket/key", text_);
  write("/other/key", text_);
  ask("DELETE", "/other/key");
  ask("DELETE", "/other");
  recoveries_.note_moment();
  recoveries_.lose(bucket_entries(), 0);
  EXPECT_EQ(repair(), Findings{"listed_again bucket"});
  EXPECT_TRUE(is_listed("bucket"));
  EXPECT_FALSE(is_listed("other"));
  collect_all();
  EXPECT_EQ(read("/bucket/key"), text_);
  EXPECT_EQ(rows_with("other"), 0u);
}

TEST_F(S3RepairTest, ACopyInAnotherBucketOutlivesTheGroupOfItsSource) {
  write("/bucket/key", text_);
  copy("bucket/key", "/other/copy");
  const std::string upload(parse_xml(ask("POST", "/other/parts?uploads").body)->get("UploadId"));
  copy("bucket/key", "/other/parts?partNumber=1&uploadId=" + upload);
  recoveries_.note_moment();
  recoveries_.lose(spread_of_bucket("bucket"), 0);
  EXPECT_EQ(repair(), Findings{"bucket_lost bucket"});
  collect_all();
  ask("POST", "/other/parts?uploadId=" + upload, {},
      "<CompleteMultipartUpload><Part><PartNumber>1</PartNumber><ETag>" + to_hex(md5(text_)) +
          "</ETag></Part></CompleteMultipartUpload>");
  EXPECT_EQ(read("/other/copy"), text_);
  EXPECT_EQ(read("/other/parts"), text_);
}

TEST_F(S3RepairTest, ACopyOfAnEarlierReleaseIsKeptFromTheCollectorOrNamed) {
  write("/bucket/key", text_);
  const std::size_t before_copy = recoveries_.note_moment();
  copy_as_before("key");
  recoveries_.note_moment();

  recoveries_.lose(spread_of_bucket("bucket"), before_copy);
  EXPECT_EQ(repair(), Findings{"bytes_kept other"});
  ask("DELETE", "/bucket/key");
  collect_all();
  EXPECT_EQ(read("/other/key"), text_);

  recoveries_.lose(spread_of_bucket("bucket"), 0);
  EXPECT_EQ(repair(), (Findings{"bucket_lost bucket", "object_lost other key"}));
  EXPECT_EQ(ask("HEAD", "/other/key").status, 404);
}

TEST_F(S3RepairTest, ACopyOfAnEarlierReleaseGetsItsOwnBytesWhenItIsCopiedOntoItself) {
  write("/bucket/key", text_);
  copy_as_before("key");
  ask("DELETE", "/bucket/key");
  ASSERT_EQ(ask("DELETE", "/bucket").status, 204);
  collect_all();
  EXPECT_EQ(rows_with("s3/buckets/bucket"), 1u) << "its blob is still in use";
  const HttpHeaders headers{{"x-amz-copy-source", "other/key"},
                            {"x-amz-storage-class", "STANDARD"}};
  ASSERT_EQ(ask("PUT", "/other/key", headers).status, 200);
  collect_all();
  EXPECT_EQ(rows_with("s3/buckets/bucket"), 0u);
  EXPECT_EQ(read("/other/key"), text_);
}

// A reader gets a lost value as an empty one.
TEST_F(S3RepairTest, OnlyALostListOfMirrorsIsDropped) {
  const Bytes lost = mirror_list_of(bucket_record_key("bucket"));
  const Bytes whole = mirror_list_of(bucket_record_key("other"));
  store_.values[lost] = {"", ++store_.version};
  store_.values[whole] = {"mirrors", ++store_.version};
  repair();
  EXPECT_FALSE(store_.values.contains(lost));
  EXPECT_TRUE(store_.values.contains(whole));
}

TEST_F(S3RepairTest, ADenyBindsAgainWhenItsMarkWasLost) {
  ASSERT_EQ(ask("PUT", "/bucket?policy", {},
                quoted("{'Statement':[{'Effect':'Deny','Principal':'*','Action':'s3:PutObject',"
                       "'Resource':'arn:aws:s3:::bucket/*'}]}"))
                .status,
            204);
  recoveries_.note_moment();
  recoveries_.lose(only(denial_mark_key("bucket")), 0);
  repair();
  EXPECT_EQ(put("text").status, 403);
}

}  // namespace
}  // namespace keelson::api::s3
