// No janitor removes more in one batch than a full disk can take, whatever the size of the rows.
#include "core/aws/bulk_removal.h"

#include <gtest/gtest.h>

#include "core/dynamodb/jobs/janitor.h"
#include "core/s3/jobs/janitor.h"
#include "core/sqs/jobs/janitor.h"
#include "tests/core/dynamodb/dynamodb_fixture.h"
#include "tests/core/s3/s3_fixture.h"
#include "tests/core/sqs/sqs_fixture.h"

namespace keelson::api {
namespace {

constexpr std::size_t kStoredBytes = 5 * kRemovedBytesMax;
constexpr std::size_t kRowSizes[] = {2'000, 16'000, 17'000, 250'000};

// Watches the batches that a store gets from now on.
class RemovalWatch {
 public:
  explicit RemovalWatch(FakeStore& store) {
    store.refuses = [this, &store](const kv::Batch& batch) {
      std::size_t bytes = 0;
      for (const kv::Mutation& mutation : batch.mutations) {
        const auto row = store.values.find(mutation.key);
        if (!mutation.value && row != store.values.end()) bytes += row->second.value.size();
      }
      largest_ = std::max(largest_, bytes);
      total_ += bytes;
      return false;
    };
  }

  void expect_all_removed_in_small_batches() const {
    constexpr std::size_t kSmallRowsBytes = 32 << 10;  // Records that go with the large rows.
    EXPECT_GE(total_, kStoredBytes);
    EXPECT_LE(largest_, kRemovedBytesMax + kSmallRowsBytes);
  }

 private:
  std::size_t largest_ = 0;
  std::size_t total_ = 0;
};

template <typename Fixture>
class WithRowSize : public Fixture, public testing::WithParamInterface<std::size_t> {
 protected:
  using Fixture::Fixture;

  static std::size_t rows() { return kStoredBytes / GetParam() + 1; }
  static std::string text() { return std::string(GetParam(), 'x'); }

  FakeLeadership leadership_;
};

class TableRemovalTest : public WithRowSize<dynamodb::DynamoDbFixture> {
 protected:
  // All items have one key if `is_one_item`: then only the stream grows.
  void put_items(bool is_one_item) {
    for (std::size_t i = 0; i < rows(); ++i) {
      const std::string number = std::to_string(i);
      ask("PutItem", "{'TableName':'abc','Item':{'p':{'S':'" + (is_one_item ? "a" : number) +
                         "'},'v':{'S':'" + text() + number + "'}}}");
    }
  }

  dynamodb::Janitor janitor_{adapter_.context(), leadership_};
};

TEST_P(TableRemovalTest, ItemsOfADeletedTable) {
  create_simple("abc");
  put_items(/*is_one_item=*/false);
  ask("DeleteTable", "{'TableName':'abc'}");
  const RemovalWatch watch(store_);
  EXPECT_TRUE(on_fiber([&] { return janitor_.work_off(); }));
  watch.expect_all_removed_in_small_batches();
}

TEST_P(TableRemovalTest, OldRecordsOfAStream) {
  create_simple("abc");
  ask("UpdateTable",
      "{'TableName':'abc','StreamSpecification':{'StreamEnabled':true,"
      "'StreamViewType':'NEW_IMAGE'}}");
  put_items(/*is_one_item=*/true);
  store_.version = (kv::Timestamp(store_.version) + std::chrono::hours(25)).value;
  ask("PutItem", "{'TableName':'abc','Item':{'p':{'S':'b'}}}");  // Moves the time of the log.
  const RemovalWatch watch(store_);
  EXPECT_TRUE(on_fiber([&] { return janitor_.tend_streams(); }));
  watch.expect_all_removed_in_small_batches();
}

using QueueRemovalTest = WithRowSize<sqs::SqsFixture>;

TEST_P(QueueRemovalTest, MessagesOfAPurgedQueue) {
  create("jobs");
  for (std::size_t i = 0; i < rows(); ++i) post("jobs", text());
  ask("PurgeQueue", "{'QueueUrl':'jobs'}");
  sqs::Janitor janitor(adapter_.context(), leadership_);
  const RemovalWatch watch(store_);
  EXPECT_TRUE(on_fiber([&] { return janitor.work_off().has_value(); }));
  watch.expect_all_removed_in_small_batches();
}

class ObjectRemovalTest : public WithRowSize<s3::S3Fixture> {
 protected:
  ObjectRemovalTest() : WithRowSize(s3::Options{.chunk_bytes = GetParam()}) {}
};

TEST_P(ObjectRemovalTest, ChunksOfADeletedObject) {
  EXPECT_EQ(ask("PUT", "/bucket/key", {}, std::string(kStoredBytes, 'x')).status, 200);
  ask("DELETE", "/bucket/key");
  const s3::Options options{.chunk_bytes = GetParam()};
  s3::BucketStore buckets(store_, chance_);
  s3::Janitor janitor({clock_, scheduler_, buckets, options}, leadership_, {});
  const RemovalWatch watch(store_);
  for (int pass = 0; pass < 2; ++pass) {  // The first one only condemns the blob.
    EXPECT_TRUE(on_fiber([&] { return janitor.collect(); }).has_value());
    clock_.advance_to(clock_.now() + std::chrono::hours(3));
  }
  watch.expect_all_removed_in_small_batches();
}

INSTANTIATE_TEST_SUITE_P(RowSizes, TableRemovalTest, testing::ValuesIn(kRowSizes));
INSTANTIATE_TEST_SUITE_P(RowSizes, QueueRemovalTest, testing::ValuesIn(kRowSizes));
INSTANTIATE_TEST_SUITE_P(RowSizes, ObjectRemovalTest, testing::ValuesIn(kRowSizes));

}  // namespace
}  // namespace keelson::api
