#include <gmock/gmock.h>

#include "tests/core/events/events_fixture.h"

namespace keelson::api::events {
namespace {

using testing::HasSubstr;
using EventConfigurationTest = EventsFixture;

TEST_F(EventConfigurationTest, BadRulesAreRefusedAndChangeNothing) {
  create("ordered.fifo");
  watch();
  const std::string before = ask_s3("GET", "/bucket?notification").body;
  std::string many;
  for (int i = 0; i <= 100; ++i) many += rule();
  const std::string named = rule("jobs", "s3:*", tag("Id", "x"));
  const std::tuple<std::string, int, std::string> table[] = {
      {rule() + rule("missing"), 400, "missing does not exist"},
      {rule("ordered.fifo"), 400, "FIFO"},
      {rule("a/b"), 400, "is not the ARN of a queue"},
      {rule(""), 400, "is not the ARN of a queue"},
      {rule("jobs", "s3:ObjectCreated"), 400, "is not supported for notifications"},
      {rule("jobs", "s3:*", filter("infix", "a")), 400, "either prefix or suffix"},
      {rule("jobs", "s3:*", filter("prefix", "a") + filter("Prefix", "b")), 400, "more than one"},
      {rule("jobs", "s3:*", filter("suffix", Bytes(1025, 'a'))), 400, "longer than 1024"},
      {rule("jobs", "s3:*", tag("Filter", tag("Prefix", "a"))), 400, "must contain S3Key"},
      {rule("jobs", "s3:*", tag("Id", Bytes(256, 'a'))), 400, "longer than 255"},
      {named + named, 400, "Two configurations"},
      {many, 400, "at most 100"},
      {"<QueueConfiguration/>", 400, "MalformedXML"},
      {"<CloudFunctionConfiguration/>", 501, "CloudFunctionConfiguration"},
      {"<EventBridgeConfiguration/>", 501, "EventBridgeConfiguration"},
  };
  for (const auto& [rules, status, words] : table) {
    const HttpResponse answer = configure(rules);
    EXPECT_EQ(answer.status, status) << words;
    EXPECT_THAT(answer.body, HasSubstr(words));
  }
  EXPECT_EQ(ask_s3("GET", "/bucket?notification").body, before);
  EXPECT_EQ(events(), Texts());
}

TEST_F(EventConfigurationTest, RulesAreReadBackAndEachQueueGetsOneTestMessage) {
  const std::string odd = rule("jobs\r\n", "\n s3:ObjectRestore:* ", filter("SUFFIX", ""));
  const HttpResponse answer = configure(rule("jobs", "s3:*", tag("Id", "mine")) + odd);
  const std::string kept = ask_s3("GET", "/bucket?notification").body;
  EXPECT_THAT(kept, HasSubstr("<Id>mine</Id><Queue>arn:aws:sqs:us-east-1:000000000000:jobs<"));
  EXPECT_THAT(kept,
              testing::ContainsRegex("<Id>[0-9a-f]{32}</Id>.*>s3:ObjectRestore:.<.*>Suffix<"));
  EXPECT_EQ(take_all("jobs"),
            Texts{"{'Service':'Amazon S3','Event':'s3:TestEvent','Time':'2023-11-14T22:13:20.000Z',"
                  "'Bucket':'bucket','RequestId':'" +
                  std::string(answer.headers.get("x-amz-request-id")) + "','HostId':'keelson'}"});
}

TEST_F(EventConfigurationTest, RemovingTheLastRuleLeavesNoRow) {
  watch();
  EXPECT_EQ(configure("").status, 200);
  EXPECT_EQ(rows_with("s3/versioning/"), 0U);
}

// The adapter has cached the bucket's settings by the time that the rules change.
TEST_F(EventConfigurationTest, NewRulesBindTheNextWriteOfEachKind) {
  const std::pair<std::string, std::string> writes[] = {
      {"PUT", ""}, {"DELETE", ""}, {"DELETE", "?versionId=null"}, {"DELETE", "?tagging"}};
  for (const auto& [method, query] : writes) {
    for (const bool is_on : {true, false}) {
      put("a");
      events();
      watch(is_on ? rule() : "");
      ask_s3(method, "/bucket/a" + query);
      EXPECT_EQ(events().size(), is_on ? 1U : 0U) << method << query;
    }
  }
}

TEST_F(EventConfigurationTest, RulesBelongToOneBucketAndEndWithIt) {
  watch();
  ask_s3("PUT", "/other");
  EXPECT_EQ(ask_s3("PUT", "/other/a").status, 200);
  EXPECT_EQ(ask_s3("DELETE", "/bucket").status, 204);
  EXPECT_EQ(configure(rule()).status, 404);
  ask_s3("PUT", "/bucket");
  put("a");
  EXPECT_EQ(events(), Texts());
}

}  // namespace
}  // namespace keelson::api::events
