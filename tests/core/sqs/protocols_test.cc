// The two protocols, and what they have in common.
#include "core/sqs/wire/protocols.h"

#include <boost/json.hpp>

#include "core/http/json.h"
#include "core/http/xml.h"
#include "tests/core/sqs/sqs_fixture.h"

namespace keelson::api::sqs {
namespace {

std::string request_of(const std::string& form) {
  const auto request = request_of_form(*parse_query(form, /*plus_is_space=*/true));
  return request ? boost::json::serialize(*request) : request.error().message;
}

TEST(SqsProtocolsTest, AFormIsTheSameRequestAsJson) {
  EXPECT_EQ(request_of("QueueUrl=q&VisibilityTimeout=5&AttributeName.2=b&AttributeName.10=c&"
                       "AttributeName.1=a"),
            R"({"AttributeNames":["a","b","c"],"QueueUrl":"q","VisibilityTimeout":"5"})");
  EXPECT_EQ(
      request_of("Attribute.1.Name=DelaySeconds&Attribute.1.Value=5&Tag.1.Key=a&Tag.1.Value="),
      R"({"Attributes":{"DelaySeconds":"5"},"Tags":{"a":""}})");
  EXPECT_EQ(request_of("SendMessageBatchRequestEntry.1.Id=a&SendMessageBatchRequestEntry.1."
                       "MessageAttribute.1.Name=n&SendMessageBatchRequestEntry.1.MessageAttribute."
                       "1.Value.DataType=String&SendMessageBatchRequestEntry.1.MessageAttribute.1."
                       "Value.StringValue=v+w"),
            R"({"Entries":[{"Id":"a","MessageAttributes":{"n":{"DataType":"String",)"
            R"("StringValue":"v w"}}}]})");
  EXPECT_EQ(request_of("AttributeNames=&Entries=&QueueUrl="),
            R"({"AttributeNames":[],"Entries":[],"QueueUrl":""})");
}

TEST(SqsProtocolsTest, ListsAndMapsComeInMoreThanOneForm) {
  const struct {
    std::string form, expected;
  } kTable[] = {
      {"AttributeName=All", R"({"AttributeNames":["All"]})"},
      {"AttributeName=a&AttributeName=b", R"({"AttributeNames":["a","b"]})"},
      {"AttributeNames=All", R"({"AttributeNames":["All"]})"},
      {"AttributeNames.member.2=b&AttributeNames.member.1=a", R"({"AttributeNames":["a","b"]})"},
      {"TagKey=&TagKeys=", R"({"TagKeys":[]})"},
      {"Attribute.Name=a&Attribute.Value=1", R"({"Attributes":{"a":"1"}})"},
      {"Attribute.Name=a&Attribute.Value=1&Attribute.Name=b&Attribute.Value=2",
       R"({"Attributes":{"a":"1","b":"2"}})"},
      {"Attributes.entry.1.key=a&Attributes.entry.1.value=1", R"({"Attributes":{"a":"1"}})"},
      {"Attributes.1.Name=a&Attributes.1.Value=1", R"({"Attributes":{"a":"1"}})"},
      {"Tags.entry.1.key=a&Tags.entry.1.value=1", R"({"Tags":{"a":"1"}})"},
      {"Tag.Key=a&Tag.Value=1", R"({"Tags":{"a":"1"}})"},
      {"tags.1.Key=a&tags.1.Value=1", R"({"Tags":{"a":"1"}})"},
      {"MessageAttribute.Name=n&MessageAttribute.Value.DataType=String",
       R"({"MessageAttributes":{"n":{"DataType":"String"}}})"},
      {"DeleteMessageBatchRequestEntry.Id=a", R"({"Entries":[{"Id":"a"}]})"},
      {"Entries.member.1.Id=a&Entries.member.2.Id=b", R"({"Entries":[{"Id":"a"},{"Id":"b"}]})"},
      {"Entries.1.Id=a", R"({"Entries":[{"Id":"a"}]})"},
      {"Attribute.1.Value=1", "Each Attribute must have a Name."},
      {"a.b.c.d.e.f.g.h.i=1&X=1", R"({"X":"1"})"},
  };
  for (const auto& row : kTable) EXPECT_EQ(request_of(row.form), row.expected) << row.form;
}

TEST(SqsProtocolsTest, AnAnswerIsWrittenAsXmlAndAsJson) {
  const auto result = parse_json(
      R"({"Messages":[{"Body":"a\r\n<b>","Attributes":{"SenderId":"x"}}],"NextToken":"t"})");
  EXPECT_EQ(to_xml("ReceiveMessage", &result->get_object(), "id"),
            "<?xml version=\"1.0\" encoding=\"UTF-8\"?><ReceiveMessageResponse "
            "xmlns=\"http://queue.amazonaws.com/doc/2012-11-05/\"><ReceiveMessageResult><Message>"
            "<Body>a&#13;\n&lt;b&gt;</Body><Attribute><Name>SenderId</Name><Value>x</Value>"
            "</Attribute></Message><NextToken>t</NextToken></ReceiveMessageResult>"
            "<ResponseMetadata><RequestId>id</RequestId></ResponseMetadata>"
            "</ReceiveMessageResponse>");
  EXPECT_EQ(to_json({{"Messages", boost::json::array()}}), "{}");
}

class SqsAdapterTest : public SqsFixture {};

TEST_F(SqsAdapterTest, TheQueryProtocolDoesTheSame) {
  create("jobs");
  const HttpResponse sent = ask_form("Action=SendMessage&MessageBody=a%0Db", "/000000000000/jobs");
  EXPECT_EQ(sent.status, 200);
  EXPECT_NE(sent.body.find("<SendMessageResult>"), std::string::npos);
  const HttpResponse received =
      ask_form("Action=ReceiveMessage&QueueUrl=http://localhost/000000000000/jobs");
  const auto xml = parse_xml(received.body);
  ASSERT_TRUE(xml);
  const XmlElement* const message = xml->find("ReceiveMessageResult")->find("Message");
  ASSERT_NE(message, nullptr);
  EXPECT_EQ(message->get("Body"), "a\rb");
  const HttpResponse removed = ask_form("Action=DeleteMessage&QueueUrl=jobs&ReceiptHandle=" +
                                        percent_encode(message->get("ReceiptHandle")));
  EXPECT_EQ(removed.status, 200);
  EXPECT_NE(removed.body.find("<DeleteMessageResponse "), std::string::npos);
  EXPECT_NE(ask_form("Action=ReceiveMessage&QueueUrl=jobs").body.find("<ReceiveMessageResult/>"),
            std::string::npos);
  EXPECT_EQ(ask_form("Action=ReceiveMessage&QueueUrl=jobs&MaxNumberOfMessages=+10+").status, 200);
  EXPECT_NE(ask_form("Action=ReceiveMessage&QueueUrl=jobs&MaxNumberOfMessages=many")
                .body.find("<Code>MalformedInput<"),
            std::string::npos);
  EXPECT_EQ(ask_form("", "/?Action=ListQueues&DelaySeconds=many").status, 200);
  EXPECT_EQ(ask_form("Action=ListQueues", "//").status, 200);
  const HttpResponse get =
      send(make_request("GET", "/000000000000/jobs?Action=GetQueueAttributes&AttributeName.1=All"));
  EXPECT_NE(get.body.find("<Name>QueueArn</Name>"), std::string::npos);
}

TEST_F(SqsAdapterTest, ErrorsAreSaidInBothProtocols) {
  const HttpResponse json = send(json_request("GetQueueUrl", "{'QueueName':'none'}"));
  EXPECT_EQ(json.status, 400);
  EXPECT_EQ(json.body, R"({"__type":"com.amazonaws.sqs#QueueDoesNotExist",)"
                       R"("message":"The specified queue does not exist."})");
  EXPECT_EQ(json.headers.get("x-amzn-query-error"),
            "AWS.SimpleQueueService.NonExistentQueue;Sender");
  const HttpResponse xml = ask_form("Action=GetQueueUrl&QueueName=none");
  EXPECT_EQ(xml.status, 400);
  EXPECT_NE(
      xml.body.find("<Type>Sender</Type><Code>AWS.SimpleQueueService.NonExistentQueue</Code>"),
      std::string::npos);
  EXPECT_NE(ask_form("Action=Send%3CMessage").body.find("<Code>InvalidAction<"), std::string::npos);
  EXPECT_NE(ask_form("Version=1").body.find("<Code>MissingParameter<"), std::string::npos);
  EXPECT_NE(ask_form("Action=%2").body.find("<Code>MalformedInput<"), std::string::npos);
  EXPECT_EQ(ask("Nonsense", "{}").substr(0, 26), "UnknownOperationException:");
  EXPECT_EQ(ask("SendMessage", "{").substr(0, 23), "SerializationException:");
}

TEST_F(SqsAdapterTest, ABodyMayBeCompressed) {
  // {"QueueName":"packed"}, compressed by Python's gzip.compress().
  const Bytes packed(
      "\x1f\x8b\x08\x00\x00\x00\x00\x00\x02\xff\xab\x56\x0a\x2c\x4d\x2d\x4d\xf5"
      "\x4b\xcc\x4d\x55\xb2\x52\x2a\x48\x4c\xce\x4e\x4d\x51\xaa\x05\x00\xc8\xc2"
      "\x77\x7f\x16\x00\x00\x00",
      42);
  const HttpHeaders headers = {{"X-Amz-Target", "AmazonSQS.CreateQueue"},
                               {"Content-Encoding", "gzip"}};
  EXPECT_EQ(text_of(send(make_request("POST", "/", headers, packed))),
            "{'QueueUrl':'http://localhost/000000000000/packed'}");
  EXPECT_EQ(text_of(send(make_request("POST", "/", headers, "{}"))).substr(0, 23),
            "SerializationException:");
}

TEST_F(SqsAdapterTest, PagesMayUseTheListener) {
  const HttpHeaders headers = {{"Origin", "https://example.com"},
                               {"Access-Control-Request-Headers", "x-amz-target"}};
  const HttpResponse preflight = send(make_request("OPTIONS", "/000000000000/q", headers));
  EXPECT_EQ(preflight.status, 200);
  EXPECT_EQ(preflight.headers.get("Access-Control-Allow-Headers"), "x-amz-target");
  const HttpResponse refused = send(make_request("GET", "/?Action=Nonsense", headers));
  EXPECT_EQ(refused.status, 400);
  EXPECT_EQ(refused.headers.get("Access-Control-Allow-Origin"), "*");
}

TEST_F(SqsAdapterTest, OtherPathsAndMethodsAreRefused) {
  EXPECT_EQ(send(make_request("POST", "/a/b/c")).status, 404);
  EXPECT_EQ(send(make_request("POST", "/queue")).status, 404);
  EXPECT_EQ(send(make_request("DELETE", "/")).status, 405);
  EXPECT_EQ(send(make_request("GET", "/", {{"X-Amz-Target", "AmazonSQS.X"}})).status, 405);
}

}  // namespace
}  // namespace keelson::api::sqs
