// What the janitor takes, and what it leaves.
#include "core/s3/jobs/janitor.h"

#include "core/digest/checksums.h"
#include "core/http/xml.h"
#include "core/kv/frees_space.h"
#include "tests/core/s3/s3_fixture.h"

namespace keelson::api::s3 {
namespace {

using namespace std::chrono_literals;

const Options kSmall{.chunk_bytes = 8, .inline_bytes_max = 4, .part_bytes_min = 10};

class S3CollectorTest : public S3Fixture {
 protected:
  S3CollectorTest() : S3Fixture(kSmall) {}

  void collect() {
    EXPECT_TRUE(on_fiber([&] { return collector_.collect(); }).has_value());
  }
  // A pass that condemns, and one that removes.
  void collect_all() {
    collect();
    pass(kReaderGrace);
    collect();
  }
  void pass(Duration span) { clock_.advance_to(clock_.now() + span); }
  std::size_t chunks() const { return rows_with("s3/chunk/"); }
  std::string begin_upload() {
    return std::string(parse_xml(ask("POST", "/bucket/key?uploads").body)->get("UploadId"));
  }
  std::string part(const std::string& upload, int number, const std::string& body) {
    return std::string(
        ask("PUT", "/bucket/key?partNumber=" + std::to_string(number) + "&uploadId=" + upload, {},
            body)
            .headers.get("ETag"));
  }
  HttpResponse complete(const std::string& upload, const std::string& etag) {
    return ask("POST", "/bucket/key?uploadId=" + upload, {},
               "<CompleteMultipartUpload><Part><PartNumber>1</PartNumber><ETag>" + etag +
                   "</ETag></Part></CompleteMultipartUpload>");
  }

  const std::string text_ = "a body of four chunks, nearly";
  FakeLeadership leadership_;
  Options options_ = kSmall;
  BucketStore s3_store_{store_, chance_};
  Janitor collector_{{clock_, scheduler_, s3_store_, options_}, leadership_, {}};
};

TEST_F(S3CollectorTest, WhatAnObjectRefersToStays) {
  put(text_);
  collect_all();
  collect_all();
  EXPECT_EQ(body_of(ask("GET", "/bucket/key")), text_);
  EXPECT_EQ(collector_.counts().condemned, 0u);
}

TEST_F(S3CollectorTest, ManyObjectsShareEachCallOfTheStore) {
  constexpr std::size_t kObjects = 1200;
  for (std::size_t i = 0; i < kObjects; ++i) {
    ask("PUT", "/bucket/" + std::to_string(i), {}, "a chunk");
    if (i % 12 != 0) ask("DELETE", "/bucket/" + std::to_string(i));
  }
  options_.chunk_bytes = 1 << 20;  // It must not take small objects for whole chunks.
  std::size_t calls = 0;
  store_.before_execute = store_.before_get = [&] { ++calls; };
  collect_all();
  store_.before_execute = store_.before_get = nullptr;
  EXPECT_EQ(chunks(), kObjects / 12);
  EXPECT_LT(calls, kObjects / 8);
}

// However a version came about, and whatever has become of it since, its octets stay with it.
TEST_F(S3CollectorTest, WhatOldVersionsReferToStays) {
  const auto set_versioning = [&](const std::string& status) {
    ask("PUT", "/bucket?versioning", {},
        "<VersioningConfiguration><Status>" + status + "</Status></VersioningConfiguration>");
  };
  std::map<std::string, std::string> versions;  // Bodies by ids.
  const auto has_made = [&](const HttpResponse& answer, const std::string& body) {
    EXPECT_EQ(answer.status, 200) << answer.body;
    const std::string id(answer.headers.get("x-amz-version-id"));
    versions[id.empty() ? "null" : id] = body;
    return id;
  };
  has_made(put("from before" + text_), "from before" + text_);
  set_versioning("Enabled");
  const std::string first = has_made(put("first" + text_), "first" + text_);
  const std::string upload = begin_upload();
  const std::string in_parts = "in parts" + text_;
  has_made(complete(upload, part(upload, 1, in_parts)), in_parts);
  has_made(ask("PUT", "/bucket/key", {{"x-amz-copy-source", "bucket/key?versionId=" + first}}),
           "first" + text_);
  has_made(ask("PUT", "/bucket/key",
               {{"x-amz-copy-source", "bucket/key?versionId=null"},
                {"x-amz-metadata-directive", "REPLACE"}}),
           "from before" + text_);
  const auto expect_all = [&] {
    for (int pass = 0; pass < 3; ++pass) collect_all();
    for (const auto& [id, body] : versions) {
      EXPECT_EQ(body_of(ask("GET", "/bucket/key?versionId=" + id)), body) << id;
    }
  };
  expect_all();
  put("on top" + text_);
  ask("DELETE", "/bucket/key");
  expect_all();
  set_versioning("Suspended");
  has_made(put("suspended" + text_), "suspended" + text_);
  expect_all();
  // The blob of the first version has two owners.
  EXPECT_EQ(ask("DELETE", "/bucket/key?versionId=" + first).status, 204);
  versions.erase(first);
  expect_all();
  while (!versions.empty()) {
    EXPECT_EQ(ask("DELETE", "/bucket/key?versionId=" + versions.begin()->first).status, 204);
    versions.erase(versions.begin());
    expect_all();
  }
}

// The kinds of data that no client can see any more. No matter how long unfinished uploads are let
// alone, their space is free after two passes.
TEST_F(S3CollectorTest, WhatNobodyCanSeeIsFreedWithoutWaitingForUploads) {
  struct Case {
    const char* what;
    std::function<void()> happens;
    std::size_t chunks_left = 0;
  };
  const std::string etag = "*";
  const std::vector<Case> cases = {
      {"deleted",
       [&] {
         put(text_);
         ask("DELETE", "/bucket/key");
       }},
      {"deleted with others",
       [&] {
         put(text_);
         const std::string list = "<Delete><Object><Key>key</Key></Object></Delete>";
         ask("POST", "/bucket?delete", {{"Content-MD5", base64_encode(md5(list))}}, list);
       }},
      {"overwritten",
       [&] {
         put(text_);
         put(text_);
       },
       4},
      {"overwritten by a small one",
       [&] {
         put(text_);
         put("abc");
       }},
      {"a part replaced",
       [&] {
         const auto upload = begin_upload();
         part(upload, 1, text_);
         part(upload, 1, text_);
       },
       4},
      {"parts aborted",
       [&] {
         const auto upload = begin_upload();
         part(upload, 1, text_);
         ask("DELETE", "/bucket/key?uploadId=" + upload);
       }},
      {"a part that was not asked for",
       [&] {
         const auto upload = begin_upload();
         part(upload, 2, text_);
         EXPECT_EQ(complete(upload, part(upload, 1, text_)).status, 200);
       },
       4},
      {"sent with a wrong digest",
       [&] {
         EXPECT_EQ(put(text_, {{"Content-MD5", base64_encode(md5("x"))}}).status, 400);
       }},
      {"sent on a condition that did not hold",
       [&] {
         put("abc");
         EXPECT_EQ(put(text_, {{"If-None-Match", etag}}).status, 412);
       }},
      {"a part sent to an upload that was aborted meanwhile",
       [&] {
         const auto upload = begin_upload();
         int writes = 0;
         store_.before_execute = [&] {
           if (++writes == 2) ask("DELETE", "/bucket/key?uploadId=" + upload);
         };
         part(upload, 1, text_);
         store_.before_execute = nullptr;
       }},
      {"copied, and the source deleted",
       [&] {
         put(text_);
         EXPECT_EQ(ask("PUT", "/bucket/copy", {{"x-amz-copy-source", "/bucket/key"}}).status, 200);
         ask("DELETE", "/bucket/key");
       },
       4},
      {"copied, and both deleted",
       [&] {
         put(text_);
         EXPECT_EQ(ask("PUT", "/bucket/copy", {{"x-amz-copy-source", "/bucket/key"}}).status, 200);
         ask("DELETE", "/bucket/key");
         ask("DELETE", "/bucket/copy");
       }},
      {"of a deleted bucket",
       [&] {
         part(begin_upload(), 1, text_);
         EXPECT_EQ(ask("DELETE", "/bucket").status, 204);
       }},
  };
  for (const Case& one : cases) {
    store_.values.clear();
    ASSERT_EQ(ask("PUT", "/bucket").status, 200);
    one.happens();
    collect_all();
    EXPECT_EQ(chunks(), one.chunks_left) << one.what;
    EXPECT_EQ(rows_with("s3/blob/"), one.chunks_left / 4) << one.what;
  }
}

TEST_F(S3CollectorTest, AllThatItWritesFreesSpace) {
  put(text_);
  ask("DELETE", "/bucket/key");
  part(begin_upload(), 1, text_);
  ask("DELETE", "/bucket");
  store_.refuses = [](const kv::Batch& batch) { return !kv::frees_space(batch); };
  collect_all();
  collect();
  EXPECT_EQ(store_.values.size(), 0u);
}

TEST_F(S3CollectorTest, AReaderThatGoesOnKeepsWhatWasDeleted) {
  const std::string text(8 * 8, 'x');
  put(text);
  HttpResponse reading = ask("GET", "/bucket/key");
  HttpResponse stalled = ask("GET", "/bucket/key");
  ask("DELETE", "/bucket/key");
  collect();
  std::size_t octets = 0;
  for (int i = 0; i < 8; ++i) {
    pass(kReaderGrace / 2);
    octets += on_fiber([&] { return reading.source->next(Deadline::in(clock_, kLimit)); })->size();
    collect();
  }
  EXPECT_EQ(octets, text.size());
  EXPECT_EQ(chunks(), 8u);
  pass(kReaderGrace);
  collect();
  EXPECT_EQ(chunks(), 0u);
  EXPECT_TRUE(body_of(std::move(stalled)).starts_with("error: "));
}

TEST_F(S3CollectorTest, WhatWasOverwrittenGoesWhenItsReadersAreDone) {
  put("another body of four chunks");
  HttpResponse reading = ask("GET", "/bucket/key");
  put(text_);
  EXPECT_EQ(chunks(), 8u);
  collect();
  EXPECT_EQ(collector_.counts().condemned, 1u);
  EXPECT_EQ(body_of(std::move(reading)), "another body of four chunks");
  pass(kReaderGrace - 1s);
  collect();
  EXPECT_EQ(chunks(), 8u);
  pass(1s);
  collect();
  EXPECT_EQ(chunks(), 4u);
  EXPECT_EQ(rows_with("s3/blob/"), 1u);
  EXPECT_EQ(body_of(ask("GET", "/bucket/key")), text_);
  ask("DELETE", "/bucket/key");
  collect_all();
  EXPECT_EQ(chunks(), 0u);
  EXPECT_EQ(rows_with("s3/blob/"), 0u);
}

TEST_F(S3CollectorTest, WhatAFastClockHasCondemnedGoesOnceTheDateIsRight) {
  put(text_);
  ask("DELETE", "/bucket/key");
  collect();
  Bytes& stored = store_.values.lower_bound(blob_records("bucket").from)->second.value;
  for (const auto& [ahead_ms, left] : {std::pair(600'000, 4U), std::pair(3'600'000, 0U)}) {
    BlobRecord record = *BlobRecord::decode(stored);
    record.touched_ms = clock_.wall_ms() + ahead_ms;
    stored = record.encode();
    collect();
    EXPECT_EQ(chunks(), left);
  }
}

TEST_F(S3CollectorTest, AGraceGoesByTheLogsTimeAfterTheDateHasSteppedBack) {
  put(text_);
  ask("DELETE", "/bucket/key");
  collect();
  Bytes& stored = store_.values.lower_bound(blob_records("bucket").from)->second.value;
  BlobRecord record = *BlobRecord::decode(stored);
  record.touched_ms = clock_.wall_ms() + 7'200'000;
  stored = record.encode();
  const std::int64_t grace_ms = kReaderGrace / std::chrono::milliseconds(1);
  for (const auto& [passed_ms, left] : {std::pair(grace_ms / 2, 4U), std::pair(grace_ms, 0U)}) {
    store_.version = kv::timestamp_of(record.touched_ms + passed_ms).value;
    collect();
    EXPECT_EQ(chunks(), left);
  }
}

TEST_F(S3CollectorTest, AWriterThatIsGoneIsGivenUpAndOneThatComesBackTooLateIsRefused) {
  int writes = 0;
  store_.before_execute = [&] {
    if (++writes != 3) return;
    store_.before_execute = nullptr;
    pass(59min);
    collect();
    EXPECT_EQ(collector_.counts().condemned, 0u) << "it was heard of within the hour";
    pass(1min);
    collect();
    EXPECT_EQ(collector_.counts().condemned, 1u);
  };
  EXPECT_EQ(error_of(put(text_)), "503 SlowDown");
  EXPECT_EQ(error_of(ask("GET", "/bucket/key")), "404 NoSuchKey");
  collect_all();
  EXPECT_EQ(chunks(), 0u);
}

TEST_F(S3CollectorTest, PartsStayWhileTheirUploadIsOpen) {
  const std::string upload = begin_upload();
  part(upload, 1, "overwritten, in time");
  const std::string etag = part(upload, 1, text_);
  part(upload, 2, "never asked for");
  collect_all();
  EXPECT_EQ(chunks(), 6u);
  EXPECT_EQ(complete(upload, etag).status, 200);
  collect_all();
  EXPECT_EQ(chunks(), 4u);
  EXPECT_EQ(rows_with("s3/part/"), 0u);
  EXPECT_EQ(body_of(ask("GET", "/bucket/key")), text_);
  EXPECT_EQ(complete(upload, etag).status, 200) << "it is still remembered";
  pass(24h);
  collect();
  EXPECT_EQ(error_of(complete(upload, etag)), "404 NoSuchUpload");
}

// Before each of its reads the request may be overtaken by another sending of itself.
TEST_F(S3CollectorTest, WhoAsksForACompletionThatIsOverIsToldSoThoughThePartsAreGone) {
  for (const int overtaken_at : {1, 2}) {
    const std::string upload = begin_upload();
    const std::string etag = part(upload, 1, text_);
    int reads = 0;
    store_.before_get = [&] {
      if (++reads != overtaken_at) return;
      EXPECT_EQ(complete(upload, etag).status, 200);
      collect_all();
      EXPECT_EQ(rows_with("s3/part/"), 0u);
    };
    EXPECT_EQ(complete(upload, etag).status, 200) << "overtaken at its read " << overtaken_at;
    EXPECT_GT(reads, overtaken_at);
    store_.before_get = nullptr;
  }
}

TEST_F(S3CollectorTest, AnUploadStaysIfItsBucketIsCreatedAnewDuringAPass) {
  for (const int at_call : {1, 2, 3, 4}) {
    ASSERT_EQ(ask("DELETE", "/bucket").status, 204);
    pass(1s);
    int calls = 0;
    std::string upload;
    store_.before_call = [&] {
      if (++calls != at_call) return;
      EXPECT_EQ(ask("PUT", "/bucket").status, 200);
      upload = begin_upload();
    };
    collect();
    store_.before_call = nullptr;
    EXPECT_EQ(ask("DELETE", "/bucket/key?uploadId=" + upload).status, 204) << at_call;
  }
}

TEST_F(S3CollectorTest, WhatWasAbortedGoes) {
  const std::string upload = begin_upload();
  part(upload, 1, text_);
  ask("DELETE", "/bucket/key?uploadId=" + upload);
  collect_all();
  EXPECT_EQ(chunks(), 0u);
  EXPECT_EQ(rows_with("s3/part/"), 0u);
}

TEST_F(S3CollectorTest, NothingIsLeftOfADeletedBucket) {
  const std::string upload = begin_upload();
  part(upload, 1, text_);
  put(text_);
  ask("DELETE", "/bucket/key");
  store_.values.erase(bucket_record_key("bucket"));
  store_.values[bucket_entry_key("bucket")].value = BucketEntry{.is_deleted = true}.encode();
  collect_all();
  collect();
  EXPECT_EQ(store_.values.size(), 0u);
}

TEST_F(S3CollectorTest, WhatWasCollectedMeanwhileIsNoError) {
  put(text_);
  ask("DELETE", "/bucket/key");
  collect();
  pass(1h);
  store_.before_execute = [&] {
    store_.before_execute = nullptr;
    collect();
  };
  collect();
  EXPECT_EQ(chunks(), 0u);
  EXPECT_EQ(collector_.counts().collected, 1u);
}

}  // namespace
}  // namespace keelson::api::s3
