// What clients of S3, DynamoDB and SQS are told when the store fails: one table for all three.
#include "core/aws/service_store.h"

#include <gtest/gtest.h>

#include "core/dynamodb/store/table_store.h"
#include "core/s3/store/bucket_store.h"
#include "core/sqs/store/queue_store.h"
#include "tests/core/aws/adapter_fixture.h"

namespace keelson::api {
namespace {

using Kind = StoreFailure::Kind;

// What a refusal says to clients, in a few words.
std::string words_of(const s3::Refusal& refusal) {
  return std::to_string(refusal.error.status) + " " + std::string(refusal.error.code) + " " +
         std::string(refusal.headers.get("x-keelson-outcome"));
}
std::string words_of(const dynamodb::Refusal& refusal) {
  const std::string name = wire_name_of(refusal.type);
  return name.substr(name.find('#') + 1);
}
std::string words_of(const sqs::Refusal& refusal) {
  return std::string(sqs::words_of(refusal.type).json_type);
}

struct Words {
  std::string s3;
  std::string dynamodb;
  std::string sqs;
};
Words words_of(Kind kind) {
  switch (kind) {
    case Kind::nothing_done:
      return {"503 ServiceUnavailable ", "ThrottlingException", "ServiceUnavailable"};
    case Kind::too_large:
      return {"400 EntityTooLarge not_applied", "ValidationException",
              "InvalidParameterValueException"};
    case Kind::damaged:
      return {"500 InternalError ", "InternalServerError", "InternalFailure"};
    case Kind::unknown:
      return {"503 ServiceUnavailable unknown", "InternalServerError", "InternalFailure"};
  }
  return {};
}

class ServiceStoreTest : public AdapterFixture {
 protected:
  // Makes every kind of call to a store that fails.
  template <typename Store>
  void expect_words(Store& store, const std::string& read, const std::string& write) {
    const Deadline deadline = Deadline::never();
    EXPECT_EQ(words_of(store.get({"key"}, deadline).error()), read);
    EXPECT_EQ(words_of(store.scan({.from = "a", .to = "b"}, deadline).error()), read);
    EXPECT_EQ(words_of(store.execute_unseen({}, deadline).error()), read);
    EXPECT_EQ(words_of(store.execute({}, deadline).error()), write);
  }

  FakeStore store_;
  s3::BucketStore s3_{store_, chance_};
  dynamodb::TableStore dynamodb_{scheduler_, store_, chance_};
  sqs::QueueStore sqs_{store_, chance_};
};

TEST_F(ServiceStoreTest, AFailureMeansTheSameToAllClients) {
  struct Row {
    ErrorCode code;
    Kind read;
    Kind write;
  };
  const Row rows[] = {
      {ErrorCode::timed_out, Kind::nothing_done, Kind::unknown},
      {ErrorCode::connection_lost, Kind::nothing_done, Kind::unknown},
      {ErrorCode::no_space, Kind::nothing_done, Kind::unknown},
      {ErrorCode::unavailable, Kind::nothing_done, Kind::nothing_done},
      {ErrorCode::not_leader, Kind::nothing_done, Kind::nothing_done},
      {ErrorCode::conflict, Kind::nothing_done, Kind::nothing_done},
      {ErrorCode::unsupported, Kind::nothing_done, Kind::nothing_done},
      {ErrorCode::invalid_argument, Kind::too_large, Kind::too_large},
      {ErrorCode::not_found, Kind::damaged, Kind::unknown},
      {ErrorCode::io_error, Kind::damaged, Kind::unknown},
      {ErrorCode::corrupt, Kind::damaged, Kind::unknown},
  };
  for (const Row& row : rows) {
    SCOPED_TRACE(name_of(row.code));
    store_.failure = Error{row.code, "why"};
    const Words read = words_of(row.read);
    const Words write = words_of(row.write);
    expect_words(s3_, read.s3, write.s3);
    expect_words(dynamodb_, read.dynamodb, write.dynamodb);
    expect_words(sqs_, read.sqs, write.sqs);
  }
}

TEST_F(ServiceStoreTest, ARequestThatMayHaveWrittenIsNeverRefused) {
  using Store = dynamodb::TableStore;
  const Deadline never = Deadline::never();
  struct Row {
    const char* name;
    std::optional<ErrorCode> failure;
    std::function<void(Store&)> act;
    bool may_have_written;
  };
  const auto write = [&](Store& store) { (void)store.execute({}, never); };
  const auto miss = [&](Store& store) {
    (void)store.execute({.conditions = {exists("a")}}, never);
  };
  const Row rows[] = {
      {"applied", {}, write, true},
      {"timed out", ErrorCode::timed_out, write, true},
      {"applied, and then not",
       {},
       [&](Store& store) {
         write(store);
         miss(store);
       },
       true},
      {"not applied", {}, miss, false},
      {"unavailable", ErrorCode::unavailable, write, false},
      {"too large", ErrorCode::invalid_argument, write, false},
      {"unseen", {}, [&](Store& store) { (void)store.execute_unseen({}, never); }, false},
      {"bookkeeping", {}, [&](Store& store) { (void)store.shared().execute({}, never); }, false},
  };
  for (const Row& row : rows) {
    SCOPED_TRACE(row.name);
    store_.failure.reset();
    if (row.failure) store_.failure = Error{*row.failure, "why"};
    Store own(dynamodb_, ForOneRequest());
    row.act(own);
    EXPECT_EQ(words_of(own.checked<int>(dynamodb::resource_not_found()).error()),
              row.may_have_written ? "InternalServerError" : "ResourceNotFoundException");
    EXPECT_TRUE(own.checked<int>(1));
  }
}

TEST_F(ServiceStoreTest, EveryBatchHasATokenAndKeepsItsOwn) {
  const Deadline deadline = Deadline::never();
  EXPECT_TRUE(s3_.execute({}, deadline));
  EXPECT_TRUE(s3_.execute_unseen({}, deadline));
  EXPECT_TRUE(dynamodb_.execute({.token = "mine"}, deadline));
  ASSERT_EQ(store_.tokens.size(), 3);
  EXPECT_EQ(store_.tokens[0].size(), kv::kOwnTokenBytes);
  EXPECT_EQ(store_.tokens[1].size(), kv::kOwnTokenBytes);
  EXPECT_NE(store_.tokens[0], store_.tokens[1]);
  EXPECT_EQ(store_.tokens[2], "mine");
}

TEST_F(ServiceStoreTest, ABoundedMapForgetsWhenItIsFull) {
  BoundedMap<std::string, int> map(2);
  map.set("a", 1);
  map.set("b", 2);
  ASSERT_NE(map.find("a"), nullptr);
  EXPECT_EQ(*map.find("b"), 2);
  map.erase("b");
  EXPECT_EQ(map.find("b"), nullptr);
  map.set("b", 3);
  map.set("c", 4);
  EXPECT_EQ(map.find("a"), nullptr);
  EXPECT_EQ(*map.find("c"), 4);
}

}  // namespace
}  // namespace keelson::api
