// Queues and their attributes.
#include "tests/core/sqs/sqs_fixture.h"

namespace keelson::api::sqs {
namespace {

using namespace std::chrono_literals;

class SqsQueuesTest : public SqsFixture {
 protected:
  std::string attributes(const std::string& queue, const std::string& names = "'All'") {
    return ask("GetQueueAttributes",
               "{'QueueUrl':'" + queue + "','AttributeNames':[" + names + "]}");
  }
  std::string set(const std::string& queue, const std::string& attributes) {
    return ask("SetQueueAttributes",
               "{'QueueUrl':'" + queue + "','Attributes':{" + attributes + "}}");
  }
};

TEST_F(SqsQueuesTest, CreatingAQueueAgainIsFineUnlessANamedAttributeDiffers) {
  create("jobs", "'DelaySeconds':'5'");
  create("jobs");
  create("jobs", "'DelaySeconds':'5','VisibilityTimeout':'30'");
  EXPECT_EQ(
      ask("CreateQueue", "{'QueueName':'jobs','Attributes':{'DelaySeconds':'6'}}").substr(0, 16),
      "QueueNameExists:");
  EXPECT_EQ(ask("CreateQueue", "{'QueueName':'a b'}").substr(0, 31),
            "InvalidParameterValueException:");
  EXPECT_EQ(ask("CreateQueue", "{'QueueName':'a.fifo'}").substr(0, 31),
            "InvalidParameterValueException:");
}

TEST_F(SqsQueuesTest, AQueueIsFoundByNameByUrlAndInLists) {
  for (const char* const name : {"a1", "a2", "b1"}) create(name);
  EXPECT_EQ(ask("GetQueueUrl", "{'QueueName':'a1'}", {{"Host", "q.example:9"}}),
            "{'QueueUrl':'http://q.example:9/000000000000/a1'}");
  EXPECT_EQ(ask("GetQueueUrl", "{'QueueName':'c'}").substr(0, 18), "QueueDoesNotExist:");
  const std::string page = ask("ListQueues", "{'QueueNamePrefix':'a','MaxResults':1}");
  EXPECT_NE(page.find("/a1'"), std::string::npos);
  EXPECT_EQ(page.find("/a2'"), std::string::npos);
  const std::string next = ask("ListQueues", "{'QueueNamePrefix':'a','MaxResults':1,'NextToken':'" +
                                                 value_of(page, "NextToken") + "'}");
  EXPECT_EQ(next, "{'QueueUrls':['http://localhost/000000000000/a2']}");
  EXPECT_EQ(ask("ListQueues", "{'QueueNamePrefix':'c'}"), "{}");
  EXPECT_NE(value_of(ask("SendMessage", "{'QueueUrl':'https://elsewhere/1/a1','MessageBody':'x'}"),
                     "MessageId"),
            "");
}

TEST_F(SqsQueuesTest, AttributesAreReadBackAsTheyWereSet) {
  create("dead");
  create("jobs");
  const std::string all = attributes("jobs");
  EXPECT_EQ(value_of(all, "VisibilityTimeout"), "30");
  EXPECT_EQ(value_of(all, "MaximumMessageSize"), "1048576");
  EXPECT_EQ(value_of(all, "MessageRetentionPeriod"), "345600");
  EXPECT_EQ(value_of(all, "QueueArn"), "arn:aws:sqs:us-east-1:000000000000:jobs");
  EXPECT_EQ(value_of(all, "CreatedTimestamp"), std::to_string(kNowMs / 1000));
  EXPECT_EQ(all.find("Fifo"), std::string::npos);
  EXPECT_EQ(set("jobs",
                "'RedrivePolicy':'{\\'deadLetterTargetArn\\':\\'arn:aws:sqs:us-east-1:"
                "000000000000:dead\\',\\'maxReceiveCount\\':\\'5\\'}'"),
            "{}");
  EXPECT_NE(attributes("jobs").find("\\'maxReceiveCount\\':5}"), std::string::npos);
  EXPECT_EQ(set("jobs", "'RedrivePolicy':''"), "{}");
  EXPECT_EQ(attributes("jobs", "'RedrivePolicy'"), "{}");
  EXPECT_EQ(set("jobs", "'DelaySeconds':'7','MaximumMessageSize':'2048'"), "{}");
  EXPECT_EQ(attributes("jobs", "'DelaySeconds'"), "{'Attributes':{'DelaySeconds':'7'}}");
}

TEST_F(SqsQueuesTest, AttributesCountAtOnceOnAnyNode) {
  Metrics metrics;
  SqsAdapter other(clock_, scheduler_, chance_, store_, nullptr, metrics, {});
  create("jobs", "'MaximumMessageSize':'1024'");
  const HttpRequest large = json_request(
      "SendMessage", "{'QueueUrl':'jobs','MessageBody':'" + std::string(2000, 'a') + "'}");
  const auto send_by_other = [&] {
    return on_fiber([&] { return other.handle(large, Deadline::in(clock_, kLimit)); }).status;
  };
  EXPECT_EQ(send_by_other(), 400);
  EXPECT_EQ(set("jobs", "'MaximumMessageSize':'4096'"), "{}");
  EXPECT_EQ(send_by_other(), 200);
  EXPECT_EQ(set("jobs", "'MaximumMessageSize':'1024'"), "{}");
  EXPECT_EQ(send_by_other(), 400);
}

TEST_F(SqsQueuesTest, WhatWouldNotBeKeptIsRefused) {
  create("jobs");
  const auto refused = [&](const std::string& attribute) {
    const std::string answer = set("jobs", attribute);
    return answer.substr(0, answer.find(':'));
  };
  EXPECT_EQ(refused("'Colour':'red'"), "InvalidAttributeName");
  EXPECT_EQ(refused("'ContentBasedDeduplication':'true'"), "InvalidAttributeName");
  EXPECT_EQ(refused("'DelaySeconds':'901'"), "InvalidAttributeValue");
  EXPECT_EQ(refused("'DelaySeconds':'many'"), "InvalidAttributeValue");
  EXPECT_EQ(refused("'KmsMasterKeyId':'alias/mine'"), "InvalidAttributeValue");
  EXPECT_EQ(refused("'Policy':'{\\'Statement\\':[{\\'Effect\\':\\'Deny\\'}]}'"),
            "InvalidAttributeValue");
  EXPECT_EQ(refused("'Policy':'{\\'Statement\\':[]}'"), "{}");
  EXPECT_EQ(refused("'RedrivePolicy':'{\\'deadLetterTargetArn\\':\\'arn:aws:sqs:us-east-1:"
                    "000000000000:none\\',\\'maxReceiveCount\\':5}'"),
            "InvalidParameterValueException");
  EXPECT_EQ(attributes("jobs", "'DelaySeconds'"), "{'Attributes':{'DelaySeconds':'0'}}");
}

TEST_F(SqsQueuesTest, TagsAndPermissionsComeAndGo) {
  EXPECT_EQ(ask("CreateQueue", "{'QueueName':'jobs','tags':{'a':'1'}}").substr(0, 11),
            "{'QueueUrl'");
  EXPECT_EQ(ask("TagQueue", "{'QueueUrl':'jobs','Tags':{'b':'2'}}"), "{}");
  std::string umlauts;  // Characters count, and each of these has two octets.
  for (int i = 0; i < 128; ++i) umlauts += "\u00e4";
  const auto tag = [&](const std::string& key) {
    return ask("TagQueue", "{'QueueUrl':'jobs','Tags':{'" + key + "':''}}");
  };
  EXPECT_EQ(tag(umlauts), "{}");
  EXPECT_TRUE(tag(umlauts + "x").starts_with("InvalidParameterValueException: Tag keys"));
  EXPECT_EQ(ask("UntagQueue", "{'QueueUrl':'jobs','TagKeys':['" + umlauts + "']}"), "{}");
  EXPECT_EQ(ask("UntagQueue", "{'QueueUrl':'jobs','TagKeys':['a']}"), "{}");
  EXPECT_EQ(ask("ListQueueTags", "{'QueueUrl':'jobs'}"), "{'Tags':{'b':'2'}}");
  EXPECT_EQ(ask("AddPermission",
                "{'QueueUrl':'jobs','Label':'l','AWSAccountIds':['1'],"
                "'Actions':['SendMessage']}"),
            "{}");
  EXPECT_NE(attributes("jobs", "'Policy'").find("SQS:SendMessage"), std::string::npos);
  EXPECT_EQ(ask("RemovePermission", "{'QueueUrl':'jobs','Label':'l'}"), "{}");
  EXPECT_EQ(attributes("jobs", "'Policy'"), "{}");
}

TEST_F(SqsQueuesTest, ANameIsFreeAtOnce) {
  create("jobs");
  post("jobs", "old");
  EXPECT_EQ(ask("DeleteQueue", "{'QueueUrl':'jobs'}"), "{}");
  EXPECT_EQ(post("jobs", "x").substr(0, 18), "QueueDoesNotExist:");
  create("jobs", "'DelaySeconds':'1'");
  advance(2s);
  EXPECT_EQ(receive("jobs"), "{}");
}

}  // namespace
}  // namespace keelson::api::sqs
