// A retry acts once on an item, and another call with the same id acts again.
#include "core/aws/request_id.h"
#include "core/kv/frees_space.h"
#include "tests/core/dynamodb/dynamodb_fixture.h"

namespace keelson::api::dynamodb {
namespace {

class RetriesTest : public DynamoDbFixture {
 protected:
  RetriesTest() { create_simple("abc"); }

  std::string add_one(const HttpHeaders& headers) {
    return ask("UpdateItem",
               "{'TableName':'abc','Key':{'p':{'S':'a'}},'UpdateExpression':'ADD n :n',"
               "'ExpressionAttributeValues':{':n':{'N':'1'}},'ReturnValues':'ALL_NEW'}",
               headers);
  }
  std::string put(int number, const HttpHeaders& headers = {}, std::size_t bytes = 0) {
    return ask("PutItem",
               "{'TableName':'abc','Item':{'p':{'S':'a'},'n':{'N':'" + std::to_string(number) +
                   "'},'s':{'S':'" + std::string(bytes, 's') + "'}}}",
               headers);
  }
  int number() {
    const std::string item = ask("GetItem", "{'TableName':'abc','Key':{'p':{'S':'a'}}}");
    return std::stoi(item.substr(item.find("'N':'") + 5));
  }
  void toggle_stream() {
    has_stream_ = !has_stream_;
    clock_.advance_to(clock_.now() + std::chrono::seconds(1));
    const std::string setting = has_stream_ ? "true,'StreamViewType':'KEYS_ONLY'" : "false";
    const std::string request = "{'TableName':'abc','StreamSpecification':{'StreamEnabled':";
    ASSERT_EQ(send("UpdateTable", request + setting + "}}").status, 200);
  }

  bool has_stream_ = false;
};

TEST_F(RetriesTest, EachSdkNamesItsCallAndItsAttempt) {
  const std::tuple<std::string, std::string, std::uint32_t> cases[] = {
      {"amz-sdk-request", "attempt=1; max=3", 1},
      {"Amz-Sdk-Request", "ttl=20270102T000000Z;attempt=12;max=20", 12},
      {"aws-sdk-retry", "0/0", 1},
      {"amz-sdk-retry", "2/50/490", 3},
      {"amz-sdk-request", "attempt=x", 0},
      {"amz-sdk-request", "attempt=99999999999", 0},
      {"aws-sdk-retry", "-1", 0}};
  for (const auto& [name, value, attempt] : cases)
    EXPECT_EQ(attempt_of(request_for("PutItem", "{}", {{name, value}})), attempt) << value;
  for (const char* const name : {"amz-sdk-invocation-id", "aws-sdk-invocation-id"})
    for (int i = 0; i < 2; ++i) add_one({{name, name}});
  EXPECT_EQ(number(), 2);
}

TEST_F(RetriesTest, EachFirstAttemptActsUnlessItsOwnRetryHas) {
  for (const auto& [attempts, effects] : kAttemptOrders) {
    put(0);
    for (const char attempt : attempts) add_one(sdk_headers(attempts, attempt));
    EXPECT_EQ(number(), effects) << attempts;
    int puts = 0;
    for (const char attempt : attempts) {
      put(0);
      EXPECT_EQ(put(1, sdk_headers(attempts, attempt)), "{}");
      puts += number();
    }
    EXPECT_EQ(puts, effects) << attempts;
  }
}

TEST_F(RetriesTest, APutActsOnceAlthoughAStreamBeginsOrEndsInBetween) {
  for (const std::string attempts : {"12 on", "12 off", "21 on", "21 off", "00 on", "00 off",
                                     "FF on", "FF off", "F2 on", "F2 off", "2F on", "2F off"}) {
    put(1, sdk_headers(attempts, attempts[0]));
    toggle_stream();
    put(2);
    EXPECT_EQ(put(1, sdk_headers(attempts, attempts[1])), "{}");
    EXPECT_EQ(number(), 2) << attempts;
  }
}

TEST_F(RetriesTest, OldAnswersMakeRoomAndTheirRetriesFailWithoutActing) {
  put(0, {}, 390'000);
  std::string last;
  for (int i = 1; i <= 60; ++i) last = add_one(sdk_headers(std::to_string(i), '1'));
  std::size_t bytes = 0;
  for (const auto& [key, row] : store_.values) bytes += row.value.size();
  EXPECT_LT(bytes, kAnswersBudget.usual + 500'000);
  EXPECT_TRUE(add_one(sdk_headers("60", '2')) == last);
  EXPECT_EQ(add_one(sdk_headers("1", '2')).substr(0, 39),
            "InternalServerError: An earlier attempt");
  EXPECT_EQ(number(), 60);
}

TEST_F(RetriesTest, AFullDiskTakesDeletesWithTheirReceipts) {
  put(0, {}, 100'000);
  store_.refuses = [](const kv::Batch& batch) { return !kv::frees_space(batch); };
  const std::string request = "{'TableName':'abc','Key':{'p':{'S':'a'}},'ReturnValues':'ALL_OLD'}";
  for (const char attempt : {'1', '2'})
    EXPECT_GT(ask("DeleteItem", request, sdk_headers("a", attempt)).size(), 100'000U);
  EXPECT_EQ(ask("DeleteItem", request, sdk_headers("b", '1')), "{}");
  EXPECT_EQ(add_one(sdk_headers("c", '1')).substr(0, 10), "Throttling");
}

}  // namespace
}  // namespace keelson::api::dynamodb
