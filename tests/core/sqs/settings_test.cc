// Members and attributes of the service's model, and what becomes of each: carried out, accepted as
// it has no effect here, refused by name, or ignored as the service does not know it.
#include "core/sqs/wire/settings.h"

#include "core/sqs/wire/members.h"
#include "tests/core/sqs/sqs_fixture.h"

namespace keelson::api::sqs {
namespace {

class SqsSettingsTest : public SqsFixture {
 protected:
  // "" if it was carried out, else the error's name.
  std::string outcome(const std::string& action, const std::string& request) {
    const std::string answer = ask(action, request);
    return answer.starts_with('{') ? "" : answer.substr(0, answer.find(':'));
  }
};

TEST_F(SqsSettingsTest, QueueAttributesFollowOneRule) {
  create("q");
  create("q.fifo");
  constexpr const char* kName = "InvalidAttributeName";
  constexpr const char* kValue = "InvalidAttributeValue";
  const struct {
    std::string queue, attribute, value, expected;
  } kTable[] = {
      // Booleans and numbers as clients write them.
      {"q.fifo", "FifoQueue", "True", ""},
      {"q.fifo", "FifoQueue", " TRUE ", ""},
      {"q.fifo", "FifoQueue", "false", kValue},
      {"q.fifo", "ContentBasedDeduplication", "TRUE", ""},
      {"q.fifo", "ContentBasedDeduplication", "yes", kValue},
      {"q", "SqsManagedSseEnabled", "False", ""},
      {"q", "DelaySeconds", " 5 ", ""},
      {"q", "DelaySeconds", "5s", kValue},
      {"q", "VisibilityTimeout", "30 ", ""},
      {"q", "MessageRetentionPeriod", "59", kValue},
      {"q", "ReceiveMessageWaitTimeSeconds", "\\t20", ""},
      {"q", "MaximumMessageSize", "1048577", kValue},
      {"q.fifo", "DeduplicationScope", "MessageGroup", ""},
      {"q.fifo", "FifoThroughputLimit", "perqueue", ""},
      // Values that a standard queue has anyway, and values that would change it.
      {"q", "FifoQueue", "false", ""},
      {"q", "FifoQueue", "true", kName},
      {"q", "ContentBasedDeduplication", "False", ""},
      {"q", "ContentBasedDeduplication", "true", kName},
      {"q", "DeduplicationScope", "queue", ""},
      {"q", "DeduplicationScope", "messageGroup", kName},
      {"q", "FifoThroughputLimit", "perQueue", ""},
      {"q", "FifoThroughputLimit", "perMessageGroupId", kName},
      // Attributes that the service computes, sent back as they were read.
      {"q", "QueueArn", "arn:aws:sqs:us-east-1:000000000000:q", ""},
      {"q", "CreatedTimestamp", "1700000000", ""},
      {"q", "LastModifiedTimestamp", "1700000000", ""},
      {"q", "ApproximateNumberOfMessages", "0", ""},
      {"q", "ApproximateNumberOfMessagesDelayed", "0", ""},
      {"q", "ApproximateNumberOfMessagesNotVisible", "0", ""},
      // Encryption, which there is none of.
      {"q", "KmsMasterKeyId", "", ""},
      {"q", "KmsMasterKeyId", "alias/aws/sqs", kValue},
      {"q", "KmsMasterKeyId", "arn:aws:kms:us-east-1:000000000000:alias/aws/sqs", kValue},
      {"q", "KmsMasterKeyId", "alias/mine", kValue},
      {"q", "KmsDataKeyReusePeriodSeconds", "300", ""},
      {"q", "KmsDataKeyReusePeriodSeconds", "", ""},
      {"q", "RedriveAllowPolicy", "", ""},
      {"q", "RedrivePolicy", " ", ""},
      {"q", "Policy", "", ""},
      // AWS refuses an attribute that it does not know.
      {"q", "Colour", "red", kName},
      {"q", "All", "1", kName},
  };
  for (const auto& row : kTable) {
    EXPECT_EQ(outcome("SetQueueAttributes", "{'QueueUrl':'" + row.queue + "','Attributes':{'" +
                                                row.attribute + "':'" + row.value + "'}}"),
              row.expected)
        << row.queue << " " << row.attribute << "=" << row.value;
  }
}

TEST_F(SqsSettingsTest, MembersFollowOneRule) {
  create("q");
  create("q.fifo");
  constexpr const char* kParameter = "InvalidParameterValueException";
  const std::string send = "'QueueUrl':'q','MessageBody':'a'";
  const auto attribute = [&](const std::string& members) {
    return send + ",'MessageAttributes':{'a':{'DataType':'String','StringValue':'x'" + members +
           "}}";
  };
  const auto system = [&](const std::string& name) {
    return send + ",'MessageSystemAttributes':{'" + name +
           "':{'DataType':'String','StringValue':'x'}}";
  };
  const struct {
    std::string action, members, expected;
  } kTable[] = {
      {"SendMessage", attribute(""), ""},
      {"SendMessage", attribute(",'StringListValues':[],'BinaryListValues':[]"), ""},
      {"SendMessage", attribute(",'StringListValues':['a']"), kParameter},
      {"SendMessage", attribute(",'BinaryListValues':['YQ==']"), kParameter},
      {"SendMessage", attribute(",'BinaryValue':null,'Colour':'red'"), ""},
      {"SendMessage", system("AWSTraceHeader"), ""},
      {"SendMessage", system("Colour"), ""},
      {"SendMessage", system("SenderId"), kParameter},
      {"SendMessage", system("SequenceNumber"), kParameter},
      {"SendMessage", send + ",'DelaySeconds':'1'", ""},
      {"SendMessage", send + ",'DelaySeconds':1.0", ""},
      {"SendMessage", send + ",'DelaySeconds':'many'", "SerializationException"},
      {"SendMessage", send + ",'MessageGroupId':'','MessageDeduplicationId':''", ""},
      {"SendMessage", send + ",'MessageDeduplicationId':'d'", kParameter},
      {"SendMessage", send + ",'Colour':{'a':[1]}", ""},
      {"ReceiveMessage", "'QueueUrl':'q','ReceiveRequestAttemptId':'a','Colour':1", ""},
      {"ReceiveMessage", "'QueueUrl':'q','AttributeNames':['Policy','Colour']", ""},
      {"ReceiveMessage", "'QueueUrl':'q','MaxNumberOfMessages':' 10 '", ""},
      {"GetQueueUrl", "'QueueName':'q','QueueOwnerAWSAccountId':''", ""},
      {"ListQueues", "'MaxResults':null,'NextToken':'','Colour':''", ""},
      {"CreateQueue", "'QueueName':'q','tags':{},'Attributes':{'DelaySeconds':0}", ""},
      {"AddPermission",
       "'QueueUrl':'q','Label':'l','AWSAccountIds':['123456789012'],'Actions':['*']", ""},
      {"AddPermission",
       "'QueueUrl':'q','Label':'m','AWSAccountIds':['123456789012'],'Actions':['Fly']", kParameter},
      {"AddPermission",
       "'QueueUrl':'q','Label':'n','AWSAccountIds':['me'],'Actions':['SendMessage']", kParameter},
  };
  for (const auto& row : kTable) {
    EXPECT_EQ(outcome(row.action, "{" + row.members + "}"), row.expected) << row.members;
  }
}

TEST_F(SqsSettingsTest, AllAttributesOfAQueueCanBeWrittenBack) {
  for (const std::string name : {"q", "q.fifo"}) {
    create(name);
    const std::string all =
        ask("GetQueueAttributes", "{'QueueUrl':'" + name + "','AttributeNames':['All']}");
    const std::string attributes = all.substr(1, all.size() - 2);
    EXPECT_EQ(outcome("SetQueueAttributes", "{'QueueUrl':'" + name + "'," + attributes + "}"), "");
    EXPECT_EQ(outcome("CreateQueue", "{'QueueName':'" + name + "'," + attributes + "}"), "");
  }
}

TEST_F(SqsSettingsTest, NothingIsSetWhenOneAttributeIsRefused) {
  create("q");
  EXPECT_EQ(outcome("SetQueueAttributes",
                    "{'QueueUrl':'q','Attributes':{'DelaySeconds':'7','KmsMasterKeyId':'mine'}}"),
            "InvalidAttributeValue");
  EXPECT_EQ(ask("GetQueueAttributes", "{'QueueUrl':'q','AttributeNames':['DelaySeconds']}"),
            "{'Attributes':{'DelaySeconds':'0'}}");
  EXPECT_EQ(outcome("CreateQueue", "{'QueueName':'r','tags':{'':'1'}}"),
            "InvalidParameterValueException");
  EXPECT_EQ(outcome("GetQueueUrl", "{'QueueName':'r'}"), "QueueDoesNotExist");
}

TEST(SqsValuesTest, BlanksAndLetterCaseDoNotMatter) {
  EXPECT_EQ(parse_flag(" tRUE\t"), true);
  EXPECT_EQ(parse_flag("False"), false);
  for (const char* const other : {"", "1", "yes", "truer"}) {
    EXPECT_EQ(parse_flag(other), std::nullopt);
  }
  EXPECT_EQ(parse_whole_number(" -12 "), -12);
  for (const char* const other : {"", "1 2", "1.5", "0x1", "99999999999999999999"}) {
    EXPECT_EQ(parse_whole_number(other), std::nullopt) << other;
  }
}

}  // namespace
}  // namespace keelson::api::sqs
