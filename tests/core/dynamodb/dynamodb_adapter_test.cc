#include "core/dynamodb/dynamodb_adapter.h"

#include "core/digest/checksums.h"
#include "tests/core/dynamodb/dynamodb_fixture.h"

namespace keelson::api::dynamodb {
namespace {

class DynamoDbAdapterTest : public DynamoDbFixture {};

TEST_F(DynamoDbAdapterTest, AnswersHaveAnIdAndAChecksum) {
  const HttpResponse a = send("GetItems", "{}");
  EXPECT_EQ(a.status, 400);
  EXPECT_EQ(a.body, R"({"__type":"com.amazon.coral.service#UnknownOperationException",)"
                    R"("message":"The operation GetItems is not known here."})");
  EXPECT_EQ(a.headers.get("Content-Type"), "application/x-amz-json-1.0");
  EXPECT_EQ(a.headers.get("x-amz-crc32"), std::to_string(crc32(a.body)));
  EXPECT_EQ(a.headers.get("x-amzn-RequestId").size(), 36u);
  EXPECT_NE(a.headers.get("x-amzn-RequestId"),
            send("ListTables", "{}").headers.get("x-amzn-RequestId"));
}

TEST_F(DynamoDbAdapterTest, RefusesOtherPathsMethodsAndTexts) {
  EXPECT_EQ(adapter_.handle(make_request("POST", "/x"), Deadline::never()).status, 404);
  const HttpResponse get = adapter_.handle(make_request("GET", "/"), Deadline::never());
  EXPECT_EQ(get.status, 405);
  EXPECT_EQ(get.headers.get("Allow"), "POST");
  EXPECT_EQ(adapter_.handle(make_request("POST", "/"), Deadline::never()).status, 400);
  EXPECT_EQ(ask("ListTables", "").substr(0, 23), "SerializationException:");
  EXPECT_EQ(ask("ListTables", "[]"), "SerializationException: The request must be an object");
}

TEST_F(DynamoDbAdapterTest, SignaturesForAnyRegionAreTaken) {
  Credentials credentials;
  credentials.add("key", "secret");
  DynamoDbAdapter closed(clock_, scheduler_, chance_, store_, &credentials, {});
  const auto outcome = [&](const std::string& key, const std::string& secret) {
    HttpRequest request =
        make_request("POST", "/", {{"X-Amz-Target", "DynamoDB_20120810.ListTables"}}, "{}");
    if (!key.empty()) {
      sign_request(request, {key, secret, "anywhere", "dynamodb"}, clock_.wall_ms());
    }
    return on_fiber([&] { return closed.handle(request, Deadline::in(clock_, kLimit)); }).body;
  };
  EXPECT_EQ(outcome("key", "secret"), R"({"TableNames":[]})");
  EXPECT_NE(outcome("key", "other").find("InvalidSignatureException"), std::string::npos);
  EXPECT_NE(outcome("other", "secret").find("UnrecognizedClientException"), std::string::npos);
  EXPECT_NE(outcome("", "").find("MissingAuthenticationTokenException"), std::string::npos);
}

// The signature covers the bytes that were sent.
TEST_F(DynamoDbAdapterTest, TakesCompressedRequests) {
  Credentials credentials;
  credentials.add("key", "secret");
  DynamoDbAdapter closed(clock_, scheduler_, chance_, store_, &credentials, {});
  HttpRequest request = make_request(
      "POST", "/", {{"X-Amz-Target", "DynamoDB_20120810.ListTables"}, {"Content-Encoding", "gzip"}},
      *base64_decode("H4sIAAAAAAACA6tW8snMzSxRsjKsBQBNxMgICwAAAA=="));
  sign_request(request, {"key", "secret", "anywhere", "dynamodb"}, clock_.wall_ms());
  const auto answer = [&] {
    return on_fiber([&] { return closed.handle(request, Deadline::in(clock_, kLimit)); }).body;
  };
  EXPECT_EQ(answer(), R"({"TableNames":[]})");
  EXPECT_NE(ask("ListTables", "{}", {{"Content-Encoding", "gzip"}}).find("compressed data"),
            std::string::npos);
}

TEST_F(DynamoDbAdapterTest, PagesMayAskAndReadEveryAnswer) {
  const HttpHeaders page{{"Origin", "http://page.test"}};
  EXPECT_EQ(adapter_.handle(make_request("OPTIONS", "/", page), Deadline::never()).status, 200);
  for (const char* const operation : {"ListTables", "NoSuchOperation"}) {
    const HttpResponse answer = send(operation, "{}", page);
    EXPECT_EQ(answer.headers.get("Access-Control-Allow-Origin"), "*") << operation;
  }
  const HttpResponse refusal = adapter_.refusal({}, 413, "too large");
  EXPECT_EQ(refusal.headers.get("Access-Control-Allow-Origin"), "*");
}

TEST_F(DynamoDbAdapterTest, FailuresOfTheStoreSayWhetherAnythingWasDone) {
  create_simple("abc");
  const std::string put = "{'TableName':'abc','Item':{'p':{'S':'a'}}}";
  store_.failure = Error{ErrorCode::unavailable, "no leader"};
  EXPECT_EQ(ask("PutItem", put), "ThrottlingException: Nothing was done; try again (no leader)");
  EXPECT_EQ(send("PutItem", put).status, 400);
  EXPECT_EQ(send("ListTables", "{}").status, 503) << "a balancer repeats a read only after this";
  const std::string batch =
      ask("BatchExecuteStatement", "{'Statements':[{'Statement':'SELECT * FROM abc WHERE p=1'}]}");
  EXPECT_NE(batch.find("'Code':'ThrottlingError'"), batch.npos) << batch;
  store_.failure = Error{ErrorCode::timed_out, "late"};
  EXPECT_EQ(ask("PutItem", put), "ThrottlingException: Nothing was done; try again (late)")
      << "it was still reading the table's record";
  store_.failure.reset();
  EXPECT_EQ(ask("PutItem", put), "{}");
  store_.failure = Error{ErrorCode::timed_out, "late"};
  const HttpResponse unknown = send("PutItem", put);
  EXPECT_EQ(unknown.status, 500);
  EXPECT_NE(unknown.body.find("#InternalServerError"), std::string::npos);
}

}  // namespace
}  // namespace keelson::api::dynamodb
