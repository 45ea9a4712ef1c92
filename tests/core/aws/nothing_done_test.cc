// A client that is told "nothing was done" sends its request again, and must not find that the
// first one took effect. Here the store fails at every step of every kind of write, one after the
// other, and whatever an answer promises is compared with what is stored.
#include <gtest/gtest.h>

#include <functional>

#include "core/digest/checksums.h"
#include "tests/core/dynamodb/dynamodb_fixture.h"
#include "tests/core/s3/s3_fixture.h"
#include "tests/core/sqs/sqs_fixture.h"

namespace keelson::api {
namespace {

template <typename World>
struct Request {
  std::string name;
  std::function<HttpResponse(World&)> send;
};

template <typename World>
std::map<Bytes, Bytes> what_clients_see(World& world) {
  std::map<Bytes, Bytes> rows;
  for (const auto& [key, value] : world.store().values) {
    if (!World::is_unseen(key)) rows.emplace(key, value.value);
  }
  return rows;
}

template <typename World>
void expect_kept_promises(const std::vector<Request<World>>& requests, ErrorCode failure) {
  constexpr int kCallsMax = 50;
  for (const Request<World>& request : requests) {
    int served = 0;
    for (; served < kCallsMax; ++served) {
      World world;
      FakeStore& store = world.store();
      const auto before = what_clients_see(world);
      int calls = 0;
      store.before_call = [&] {
        if (calls++ == served) store.failure = Error{failure, "stopped"};
      };
      const HttpResponse response = request.send(world);
      if (!store.failure) {
        EXPECT_EQ(response.status / 100, 2) << request.name << ": " << response.body;
        EXPECT_TRUE(what_clients_see(world) != before) << request.name << " changes nothing";
        break;
      }
      if (response.status / 100 == 2 || World::says_unknown(response)) continue;
      EXPECT_TRUE(what_clients_see(world) == before)
          << request.name << " after " << served << " calls: " << response.body;
    }
    EXPECT_GT(served, 0) << request.name;
    EXPECT_LT(served, kCallsMax) << request.name;
  }
}

// By itself, the first failure gives "try again", and the second an error of the client.
template <typename World>
void expect_kept_promises(const std::vector<Request<World>>& requests) {
  expect_kept_promises(requests, ErrorCode::unavailable);
  expect_kept_promises(requests, ErrorCode::invalid_argument);
}

class S3World : public s3::S3Fixture {
 public:
  S3World() : S3Fixture({.chunk_bytes = 8, .inline_bytes_max = 4, .part_bytes_min = 1}) {
    ask("PUT", "/bucket/old", {}, "of several chunks");
    ask("PUT", "/bucket/old?tagging", {}, kTags);
    ask("PUT", "/other");
    // The answer to a write reads these rules afterwards.
    ask("PUT", "/ruled");
    EXPECT_EQ(ask("PUT", "/ruled?lifecycle", {},
                  "<LifecycleConfiguration><Rule><Status>Enabled</Status><Filter/"
                  "><Expiration><Days>1</Days>"
                  "</Expiration></Rule></LifecycleConfiguration>")
                  .status,
              200);
    const HttpResponse begun = ask("POST", "/bucket/key?uploads");
    upload_ = "uploadId=" + std::string(parse_xml(begun.body)->get("UploadId"));
    etag_ = ask("PUT", "/bucket/key?partNumber=1&" + upload_, {}, "a part").headers.get("ETag");
  }
  void TestBody() override {}

  static bool says_unknown(const HttpResponse& response) {
    return response.headers.get("x-keelson-outcome") == "unknown";
  }
  // No client sees chunks that no object refers to.
  static bool is_unseen(BytesView key) {
    return key.substr(2).starts_with("s3/blob/") || key.substr(2).starts_with("s3/chunk/");
  }
  FakeStore& store() { return store_; }

  static Request<S3World> request(const std::string& method, const std::string& target,
                                  const std::string& body = "", const HttpHeaders& headers = {}) {
    return {method + " " + target, [=](S3World& world) {
              std::string whole = body;
              if (const auto at = whole.find("ETAG"); at != std::string::npos) {
                whole.replace(at, 4, world.etag_);
              }
              std::string to = target;
              if (const auto at = to.find("UPLOAD"); at != std::string::npos) {
                to.replace(at, 6, world.upload_);
              }
              return world.ask(method, to, headers, whole);
            }};
  }
  static constexpr const char* kTags =
      "<Tagging><TagSet><Tag><Key>a</Key><Value>b</Value></Tag></TagSet></Tagging>";

 private:
  std::string upload_;
  std::string etag_;
};

TEST(NothingDoneTest, S3KeepsItsPromises) {
  const HttpHeaders copied{{"x-amz-copy-source", "/bucket/old"}};
  const std::string deletes =
      "<Delete><Object><Key>old</Key></Object><Object><Key>x</Key></Object></Delete>";
  expect_kept_promises<S3World>({
      S3World::request("PUT", "/bucket/new", "tiny"),
      S3World::request("PUT", "/bucket/new", "of several chunks"),
      S3World::request("PUT", "/bucket/old", "of other chunks", {{"If-Match", "*"}}),
      S3World::request("PUT", "/bucket/new", "", copied),
      S3World::request("PUT", "/ruled/new", "tiny"),
      S3World::request("PUT", "/ruled/new", "", copied),
      S3World::request("DELETE", "/bucket/old"),
      S3World::request("POST", "/bucket?delete", deletes,
                       {{"Content-MD5", base64_encode(md5(deletes))}}),
      S3World::request("PUT", "/bucket/old?tagging", "<Tagging><TagSet/></Tagging>"),
      S3World::request("DELETE", "/bucket/old?tagging"),
      S3World::request("PUT", "/bucket?tagging", S3World::kTags),
      S3World::request("PUT", "/bucket?acl", "", {{"x-amz-acl", "public-read"}}),
      S3World::request("PUT", "/bucket?policy",
                       R"({"Statement":{"Effect":"Deny","Principal":"*","Action":"s3:PutObject",)"
                       R"("Resource":"arn:aws:s3:::bucket/x"}})"),
      S3World::request("PUT", "/bucket/old?acl", "", {{"x-amz-acl", "public-read"}}),
      S3World::request("PUT", "/new"),
      S3World::request("PUT", "/bucket", "", {{"x-amz-acl", "public-read"}}),
      S3World::request("DELETE", "/other"),
      S3World::request("POST", "/bucket/key?uploads"),
      S3World::request("PUT", "/bucket/key?partNumber=2&UPLOAD", "another part"),
      S3World::request("PUT", "/bucket/key?partNumber=2&UPLOAD", "", copied),
      S3World::request("DELETE", "/bucket/key?UPLOAD"),
      S3World::request("POST", "/bucket/key?UPLOAD",
                       "<CompleteMultipartUpload><Part><PartNumber>1</PartNumber><ETag>ETAG</ETag>"
                       "</Part></CompleteMultipartUpload>"),
  });
}

class DynamoDbWorld : public dynamodb::DynamoDbFixture {
 public:
  DynamoDbWorld() {
    create_simple("old");
    ask("PutItem", "{'TableName':'old','Item':{'p':{'S':'a'},'n':{'N':'1'}}}");
  }
  void TestBody() override {}

  static bool says_unknown(const HttpResponse& response) { return response.status == 500; }
  static bool is_unseen(BytesView) { return false; }
  FakeStore& store() { return store_; }

  static Request<DynamoDbWorld> request(const std::string& operation, const std::string& members) {
    return {operation + " " + members,
            [=](DynamoDbWorld& world) { return world.send(operation, "{" + members + "}"); }};
  }
};

TEST(NothingDoneTest, DynamoDbKeepsItsPromises) {
  const std::string old = "'TableName':'old'";
  const std::string key = old + ",'Key':{'p':{'S':'a'}}";
  const std::string arn = "'ResourceArn':'arn:aws:dynamodb:us-east-1:000000000000:table/old'";
  const std::string schema =
      "'KeySchema':[{'AttributeName':'p','KeyType':'HASH'}],"
      "'AttributeDefinitions':[{'AttributeName':'p','AttributeType':'S'}]";

  expect_kept_promises<DynamoDbWorld>({
      DynamoDbWorld::request("CreateTable",
                             "'TableName':'new','BillingMode':'PAY_PER_REQUEST'," + schema),
      DynamoDbWorld::request("UpdateTable", old + ",'DeletionProtectionEnabled':true"),
      DynamoDbWorld::request("DeleteTable", old),
      DynamoDbWorld::request("UpdateTimeToLive",
                             old + ",'TimeToLiveSpecification':{'AttributeName':'t',"
                                   "'Enabled':true}"),
      DynamoDbWorld::request("TagResource", arn + ",'Tags':[{'Key':'a','Value':'b'}]"),
      DynamoDbWorld::request("PutItem", old + ",'Item':{'p':{'S':'b'}}"),
      DynamoDbWorld::request("PutItem", old + ",'Item':{'p':{'S':'a'}},'ReturnValues':'ALL_OLD'"),
      DynamoDbWorld::request("DeleteItem", key + ",'ConditionExpression':'attribute_exists(p)'"),
      DynamoDbWorld::request("UpdateItem",
                             key + ",'UpdateExpression':'ADD n :n','ExpressionAttributeValues':"
                                   "{':n':{'N':'1'}}"),
      DynamoDbWorld::request("BatchWriteItem",
                             "'RequestItems':{'old':[{'PutRequest':{'Item':{'p':{'S':'b'}}}},"
                             "{'DeleteRequest':{'Key':{'p':{'S':'a'}}}}]}"),
      DynamoDbWorld::request("TransactWriteItems",
                             "'ClientRequestToken':'x','TransactItems':[{'Put':{" + old +
                                 ",'Item':{'p':{'S':'b'}}}},{'Delete':{" + key + "}}]"),
      DynamoDbWorld::request("ExecuteStatement",
                             "'Statement':'UPDATE old SET n=2 WHERE p=?','Parameters':[{'S':'a'}]"),
  });
}

class SqsWorld : public sqs::SqsFixture {
 public:
  SqsWorld() {
    create("dead");
    create("jobs",
           "'RedrivePolicy':'{\\'deadLetterTargetArn\\':\\'arn:aws:sqs:us-east-1:"
           "000000000000:dead\\',\\'maxReceiveCount\\':1}'");
    create("jobs.fifo");
    for (const char* const body : {"a", "b"}) post("jobs", body);
    post("jobs.fifo", "a", ",'MessageGroupId':'g','MessageDeduplicationId':'1'");
    handle_ = value_of(receive("jobs"), "ReceiptHandle");
  }
  void TestBody() override {}

  static bool says_unknown(const HttpResponse& response) { return response.status == 500; }
  static bool is_unseen(BytesView) { return false; }
  FakeStore& store() { return store_; }

  static Request<SqsWorld> request(const std::string& action, const std::string& members) {
    return {action + " " + members, [=](SqsWorld& world) {
              std::string whole = "{" + members + "}";
              while (whole.find("HANDLE") != std::string::npos) {
                whole.replace(whole.find("HANDLE"), 6, world.handle_);
              }
              return world.send(json_request(action, whole));
            }};
  }

 private:
  std::string handle_;
};

TEST(NothingDoneTest, SqsKeepsItsPromises) {
  const std::string jobs = "'QueueUrl':'jobs'";
  const std::string receipt = jobs + ",'ReceiptHandle':'HANDLE'";
  expect_kept_promises<SqsWorld>({
      SqsWorld::request("CreateQueue", "'QueueName':'new'"),
      SqsWorld::request("SetQueueAttributes", jobs + ",'Attributes':{'DelaySeconds':'5'}"),
      SqsWorld::request("TagQueue", jobs + ",'Tags':{'a':'b'}"),
      SqsWorld::request("DeleteQueue", jobs),
      SqsWorld::request("PurgeQueue", jobs),
      SqsWorld::request("SendMessage", jobs + ",'MessageBody':'c'"),
      SqsWorld::request("SendMessageBatch", jobs + ",'Entries':[{'Id':'1','MessageBody':'c'},"
                                                   "{'Id':'2','MessageBody':'d'}]"),
      SqsWorld::request("SendMessage",
                        "'QueueUrl':'jobs.fifo','MessageBody':'c','MessageGroupId':'g',"
                        "'MessageDeduplicationId':'2'"),
      SqsWorld::request("ReceiveMessage", jobs),
      SqsWorld::request("ReceiveMessage", "'QueueUrl':'jobs.fifo'"),
      SqsWorld::request("DeleteMessage", receipt),
      // The second entry needs a round of its own.
      SqsWorld::request("DeleteMessageBatch", jobs +
                                                  ",'Entries':[{'Id':'1','ReceiptHandle':'HANDLE'},"
                                                  "{'Id':'2','ReceiptHandle':'HANDLE'}]"),
      SqsWorld::request("ChangeMessageVisibility", receipt + ",'VisibilityTimeout':60"),
      SqsWorld::request("StartMessageMoveTask",
                        "'SourceArn':'arn:aws:sqs:us-east-1:000000000000:dead'"),
  });
}

}  // namespace
}  // namespace keelson::api
