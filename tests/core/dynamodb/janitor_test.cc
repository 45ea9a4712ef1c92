#include "core/dynamodb/jobs/janitor.h"

#include "tests/core/dynamodb/dynamodb_fixture.h"

namespace keelson::api::dynamodb {
namespace {

class JanitorTest : public DynamoDbFixture {
 protected:
  void put(const std::string& key, const std::string& more, HttpHeaders headers = {}) {
    EXPECT_EQ(ask("PutItem",
                  "{'TableName':'abc','Item':{'p':{'S':'" + key + "'}" + more +
                      "},'ConditionExpression':'attribute_not_exists(q)'}",
                  std::move(headers)),
              "{}");
  }
  void sweep() {
    store_.version = std::max(store_.version, kv::timestamp_of(clock_.wall_ms()).value);
    EXPECT_TRUE(on_fiber([&] { return janitor_.sweep(); }));
  }

  FakeLeadership leadership_;
  Janitor janitor_{adapter_.context(), leadership_};
};

TEST_F(JanitorTest, ExpiredItemsGoAndTheTableIsMeasured) {
  create_simple("abc");
  ask("UpdateTimeToLive",
      "{'TableName':'abc','TimeToLiveSpecification':{'AttributeName':'t','Enabled':true}}");
  const std::int64_t now = kNowMs / 1000;
  put("past", ",'t':{'N':'" + std::to_string(now - 1) + "'}");
  put("future", ",'t':{'N':'" + std::to_string(now + 100) + "'}");
  put("text", ",'t':{'S':'1'}");
  put("long ago", ",'t':{'N':'1'}");
  put("large",
      ",'t':{'N':'" + std::to_string(now) + "'},'x':{'S':'" + std::string(9000, 'x') + "'}");
  sweep();
  EXPECT_EQ(janitor_.counts().expired, 2u);
  EXPECT_NE(ask("Scan", "{'TableName':'abc'}").find("{'Count':3"), std::string::npos);
  sweep();
  const std::string described = ask("DescribeTable", "{'TableName':'abc'}");
  EXPECT_NE(described.find("'ItemCount':3"), std::string::npos) << described;
}

TEST_F(JanitorTest, ASweepGoesOnAfterAChangeOfItsTable) {
  create_simple("abc");
  ask("UpdateTimeToLive",
      "{'TableName':'abc','TimeToLiveSpecification':{'AttributeName':'t','Enabled':true}}");
  put("past", ",'t':{'N':'" + std::to_string(kNowMs / 1000 - 1) + "'}");
  bool is_changed = false;
  store_.before_execute = [&] {
    if (std::exchange(is_changed, true)) return;
    const HttpHeaders headers{{"X-Amz-Target", "DynamoDB_20120810.UpdateTable"}};
    const std::string body = R"({"TableName":"abc","DeletionProtectionEnabled":true})";
    EXPECT_EQ(adapter_.handle(make_request("POST", "/", headers, body), Deadline::never()).status,
              200);
  };
  sweep();
  EXPECT_EQ(janitor_.counts().expired, 1u);
}

TEST_F(JanitorTest, ReceiptsAreKeptForTenMinutes) {
  create_simple("abc");
  const std::size_t before = store_.values.size();
  put("a", "", {{"amz-sdk-invocation-id", "1"}});
  sweep();
  EXPECT_EQ(store_.values.size(), before + 3);  // Item, receipt, size of the table.
  clock_.advance_to(clock_.now() + std::chrono::minutes(11));
  sweep();
  EXPECT_EQ(store_.values.size(), before + 2);
}

}  // namespace
}  // namespace keelson::api::dynamodb
