#include <gmock/gmock.h>

#include "core/kv/spread.h"
#include "core/sns/sns_service.h"
#include "tests/core/sqs/sqs_fixture.h"

namespace keelson::api::sns {
namespace {

using testing::HasSubstr;
using Texts = std::vector<std::string>;

class TopicsTest : public sqs::SqsFixture {
 protected:
  TopicsTest() {
    adapter_.serve_topics(service_);
    EXPECT_THAT(call("CreateTopic&Name=news"), HasSubstr(arn_));
  }

  // Returns the body of the answer. The form begins with the action's name.
  std::string call(const std::string& form) {
    return ask_form("Version=2010-03-31&TopicArn=" + arn_ + "&Action=" + form).body;
  }
  static std::string attribute(const std::string& name, const std::string& value) {
    return "&Attributes.entry.1.key=" + name + "&Attributes.entry.1.value=" + value;
  }
  std::string subscribe(const std::string& queue) {
    create(queue);
    return call(subscribe_ + queue + attribute("RawMessageDelivery", "True"));
  }

  const std::string arn_ = "arn:aws:sns:us-east-1:000000000000:news";
  const std::string subscribe_ = "Subscribe&Protocol=sqs&Endpoint=arn:aws:sqs:::";
  SnsService service_;
};

TEST_F(TopicsTest, BadRequestsNameTheirCauseAndWriteNothing) {
  subscribe("a");
  is_upgraded_ = false;
  store_.batches = 0;
  const std::pair<std::string, std::string> table[] = {
      {"CreateTopic&Name=new", "earlier release"},
      {"CreateTopic&Name=a.fifo", "FIFO topics"},
      {"CreateTopic&Name=a+b", "1 to 256 letters"},
      {"CreateTopic&Name=news" + attribute("DisplayName", "x"), "different attributes"},
      {"CreateTopic&Name=new" + attribute("KmsMasterKeyId", "k"), "KmsMasterKeyId=k"},
      {"SetTopicAttributes&AttributeName=Policy&AttributeValue={}", "no Statement"},
      {"Subscribe&Protocol=email&Endpoint=x", "protocol email"},
      {subscribe_ + "missing", "missing does not exist"},
      {subscribe_ + "a.fifo", "FIFO queue"},
      {subscribe_ + "a" + attribute("RawMessageDelivery", "false"), "different attributes"},
      {subscribe_ + "a" + attribute("FilterPolicyScope", "MessageBody"), "FilterPolicyScope"},
      {"GetSubscriptionAttributes&SubscriptionArn=" + arn_ + ":1", "<Code>NotFound<"},
      {"Unsubscribe&SubscriptionArn=" + arn_, "not the ARN of a subscription"},
      {"ListTagsForResource&ResourceArn=" + arn_ + "2", "<Code>ResourceNotFound<"},
      {"ListTopics&NextToken=AAAA", "NextToken"},
      {"Publish&Message=", "<Code>InvalidParameter<"},
      {"Publish&Message=" + Bytes(262'145, 'x'), "256 KiB"},
      {"Publish&Message=x&MessageStructure=json", "default"},
      {"Publish&Message=x&MessageDeduplicationId=1", "FIFO topics only"},
      {"Publish&Message=x&Subject=" + Bytes(101, 's'), "Subject"},
      {"PublishBatch", "<Code>EmptyBatchRequest<"},
      {"AddPermission", "<Code>InvalidAction<"},
  };
  for (const auto& [form, words] : table) EXPECT_THAT(call(form), HasSubstr(words));
  EXPECT_EQ(store_.batches, 0U);
}

TEST_F(TopicsTest, AllQueuesGetAMessageOrNoneDoes) {
  for (const char* queue : {"a", "b", "c"}) subscribe(queue);
  store_.refuses = [](const kv::Batch& batch) {
    const auto is_of_b = [](const kv::Mutation& row) {
      return row.key.starts_with(kv::spread("b"));
    };
    return std::ranges::any_of(batch.mutations, is_of_b);
  };
  EXPECT_THAT(call("Publish&Message=first"), HasSubstr("ServiceUnavailable"));
  store_.refuses = nullptr;
  // Another node deletes a queue that this one has cached.
  const Bytes record = sqs::queue_record_key("c");
  store_.values.erase(sqs::mark_key(*sqs::Queue::decode(store_.values.at(record).value, 0)));
  store_.values.erase(record);
  call(R"(Publish&MessageStructure=json&Message={"default":"other","sqs":"second"})");
  EXPECT_EQ(bodies("a"), Texts{"second"});
  EXPECT_EQ(bodies("b"), Texts{"second"});
}

TEST_F(TopicsTest, SubscriptionsAndCopiesAreLimited) {
  for (int i = 0; i < 100; ++i) subscribe("q" + std::to_string(i));
  EXPECT_THAT(subscribe("more"), HasSubstr("SubscriptionLimitExceeded"));
  EXPECT_THAT(call("Publish&Message=" + Bytes(40'000, 'x')), HasSubstr("exceed 3 MiB"));
  call("Publish&Message=small");
  EXPECT_EQ(bodies("q0"), Texts{"small"});
  EXPECT_EQ(bodies("q99"), Texts{"small"});
}

TEST_F(TopicsTest, APolicyDecidesEachActionOnItsTopic) {
  const std::string set_policy = "SetTopicAttributes&AttributeName=Policy&AttributeValue=";
  call(set_policy + R"({"Statement":{"Effect":"Deny","Principal":"*","Action":"sns:*"}})");
  const std::string members =
      "&Name=news&Message=x&Protocol=sqs&Endpoint=arn:aws:sqs:::a&AttributeName=FilterPolicy"
      "&PublishBatchRequestEntries.member.1.Id=a&ResourceArn=" +
      arn_ + "&SubscriptionArn=" + arn_ + ":1";
  for (const std::string action :
       {"CreateTopic", "DeleteTopic", "GetSubscriptionAttributes", "ListSubscriptionsByTopic",
        "ListTagsForResource", "Publish", "PublishBatch", "SetSubscriptionAttributes", "Subscribe",
        "TagResource", "Unsubscribe", "UntagResource"}) {
    EXPECT_THAT(call(action + members), HasSubstr("AuthorizationError")) << action;
  }
  call(set_policy);
  EXPECT_THAT(call("Publish&Message=x"), HasSubstr("<MessageId>"));
}

}  // namespace
}  // namespace keelson::api::sns
