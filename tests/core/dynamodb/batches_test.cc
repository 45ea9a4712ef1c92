#include "tests/core/dynamodb/dynamodb_fixture.h"

namespace keelson::api::dynamodb {
namespace {

class BatchesTest : public DynamoDbFixture {
 protected:
  BatchesTest() { create_simple("abc"); }

  static std::string key(const std::string& value) { return "{'p':{'S':'" + value + "'}}"; }
  std::string write(const std::string& requests) {
    return ask("BatchWriteItem", "{'RequestItems':{'abc':[" + requests + "]}}");
  }
  static std::string put(const std::string& value) {
    return "{'PutRequest':{'Item':" + key(value) + "}}";
  }
};

TEST_F(BatchesTest, ItemsAreWrittenAndRead) {
  EXPECT_EQ(write(put("a") + "," + put("b")), "{'UnprocessedItems':{}}");
  EXPECT_EQ(write("{'DeleteRequest':{'Key':" + key("a") + "}}," + put("c")),
            "{'UnprocessedItems':{}}");
  EXPECT_EQ(ask("BatchGetItem", "{'RequestItems':{'abc':{'Keys':[" + key("a") + "," + key("b") +
                                    "," + key("c") + "]}}}"),
            "{'Responses':{'abc':[{'p':{'S':'b'}},{'p':{'S':'c'}}]},'UnprocessedKeys':{}}");
}

TEST_F(BatchesTest, ABatchThatLosesATableAfterItsFirstWriteIsNotRefused) {
  create_simple("gone");
  bool is_deleted = false;
  store_.before_execute = [&] {
    if (std::exchange(is_deleted, true)) return;
    const HttpHeaders headers{{"X-Amz-Target", "DynamoDB_20120810.DeleteTable"}};
    adapter_.handle(make_request("POST", "/", headers, R"({"TableName":"gone"})"),
                    Deadline::never());
  };
  const std::string answer = ask(
      "BatchWriteItem", "{'RequestItems':{'abc':[" + put("a") + "],'gone':[" + put("a") + "]}}");
  EXPECT_TRUE(answer.starts_with("InternalServerError")) << answer;
  EXPECT_EQ(ask("GetItem", "{'TableName':'abc','Key':" + key("a") + "}"),
            "{'Item':" + key("a") + "}");
}

TEST_F(BatchesTest, ABatchIsLookedAtBeforeItsFirstWrite) {
  EXPECT_EQ(write(put("a") + "," + put("a")),
            "ValidationException: Provided list of item keys contains duplicates");
  EXPECT_EQ(write(put("a") + "," + put("")).substr(0, 20), "ValidationException:");
  EXPECT_EQ(write(put("a") + ",{}").substr(0, 20), "ValidationException:");
  EXPECT_EQ(
      ask("BatchWriteItem", "{'RequestItems':{'abc':[" + put("a") + "],'def':[]}}").substr(0, 20),
      "ValidationException:");
  std::string many = put("0");
  for (int i = 1; i < 26; ++i) many += "," + put(std::to_string(i));
  EXPECT_EQ(write(many).substr(0, 20), "ValidationException:");
  EXPECT_NE(ask("Scan", "{'TableName':'abc'}").find("{'Count':0"), std::string::npos);
}

// Whatever is wrong with one item, the others are not written.
TEST_F(BatchesTest, IndexesAreLookedAtBeforeTheFirstWrite) {
  std::string indexes;
  for (int i = 0; i < 12; ++i) {
    indexes += (i == 0 ? "" : ",") + std::string("{'IndexName':'by-city-") + std::to_string(i) +
               "','KeySchema':[{'AttributeName':'city','KeyType':'HASH'}],'Projection':"
               "{'ProjectionType':'ALL'}}";
  }
  create(
      "def", "",
      ",{'AttributeName':'city','AttributeType':'S'}],'GlobalSecondaryIndexes':[" + indexes + "]");
  const struct {
    const char* description;
    std::string item;
  } kTable[] = {
      {"a number in the place of a string", "'city':{'N':'1'}"},
      {"an empty key", "'city':{'S':''}"},
      {"a long key", "'city':{'S':'" + std::string(2049, 'x') + "'}"},
  };
  for (const auto& row : kTable) {
    const std::string answer =
        ask("BatchWriteItem", "{'RequestItems':{'abc':[" + put("a") +
                                  "],'def':[{'PutRequest':{'Item':{'p':{'S':'b'},'city':{'S':"
                                  "'Bonn'}}}},{'PutRequest':{'Item':{'p':{'S':'c'}," +
                                  row.item + "}}}]}}");
    EXPECT_TRUE(answer.starts_with("ValidationException:")) << row.description << answer;
    for (const char* const table : {"abc", "def"}) {
      EXPECT_NE(ask("Scan", "{'TableName':'" + std::string(table) + "'}").find("{'Count':0"),
                std::string::npos)
          << row.description;
    }
  }
}

TEST_F(BatchesTest, WhatDoesNotFitIntoAnAnswerIsLeftForTheNext) {
  const std::string text(400'000, 'x');
  std::string keys;
  for (int i = 0; i < 45; ++i) {
    const std::string name = std::to_string(i);
    ask("PutItem",
        "{'TableName':'abc','Item':{'p':{'S':'" + name + "'},'x':{'S':'" + text + "'}}}");
    keys += (i == 0 ? "" : ",") + key(name);
  }
  const std::string answer =
      ask("BatchGetItem",
          "{'RequestItems':{'abc':{'ProjectionExpression':'p','Keys':[" + keys + "]}}}");
  EXPECT_NE(answer.find("'UnprocessedKeys':{'abc':{'ProjectionExpression':'p','Keys':[{'p':{'S':"
                        "'41'}}"),
            std::string::npos)
      << answer;
}

}  // namespace
}  // namespace keelson::api::dynamodb
