#include "tests/core/dynamodb/dynamodb_fixture.h"

namespace keelson::api::dynamodb {
namespace {

class ItemsTest : public DynamoDbFixture {
 protected:
  ItemsTest() { create_simple("abc"); }

  std::string put(const std::string& item, const std::string& more = "") {
    return ask("PutItem", "{'TableName':'abc','Item':{'p':{'S':'a'}" + item + "}" + more + "}");
  }
  std::string update(const std::string& expression, const std::string& more = "",
                     HttpHeaders headers = {}) {
    return ask("UpdateItem",
               "{'TableName':'abc','Key':{'p':{'S':'a'}},'UpdateExpression':'" + expression + "'" +
                   more + "}",
               std::move(headers));
  }
  std::string get(const std::string& more = "") {
    return ask("GetItem", "{'TableName':'abc','Key':{'p':{'S':'a'}}" + more + "}");
  }
};

TEST_F(ItemsTest, AnItemIsPutReadAndDeleted) {
  EXPECT_EQ(get(), "{}");
  EXPECT_EQ(put(",'n':{'N':'1.0'}"), "{}");
  EXPECT_EQ(get(), "{'Item':{'n':{'N':'1'},'p':{'S':'a'}}}");
  EXPECT_EQ(get(",'ProjectionExpression':'n'"), "{'Item':{'n':{'N':'1'}}}");
  EXPECT_EQ(get(",'AttributesToGet':['n','x']"), "{'Item':{'n':{'N':'1'}}}");
  EXPECT_EQ(put(",'n':{'N':'2'}", ",'ReturnValues':'ALL_OLD'"),
            "{'Attributes':{'n':{'N':'1'},'p':{'S':'a'}}}");
  EXPECT_EQ(ask("DeleteItem", "{'TableName':'abc','Key':{'p':{'S':'a'}},'ReturnValues':'ALL_OLD'}"),
            "{'Attributes':{'n':{'N':'2'},'p':{'S':'a'}}}");
  EXPECT_EQ(ask("DeleteItem", "{'TableName':'abc','Key':{'p':{'S':'a'}}}"), "{}");
  EXPECT_EQ(get(), "{}");
}

TEST_F(ItemsTest, KeysMustFitTheTable) {
  const std::string invalid = "ValidationException: One or more parameter values were invalid: ";
  const auto outcome = [&](const std::string& item) {
    return ask("PutItem", "{'TableName':'abc','Item':{" + item + "}}");
  };
  EXPECT_EQ(outcome("'q':{'S':'a'}"), invalid + "Missing the key p in the item");
  EXPECT_EQ(outcome("'p':{'N':'1'}"), invalid + "Type mismatch for key p Expected: S Actual: N");
  EXPECT_EQ(outcome("'p':{'S':''}"),
            invalid +
                "The AttributeValue for a key attribute cannot contain an empty string "
                "value. Key: p");
  EXPECT_EQ(outcome("'p':{'S':'" + std::string(2049, 'x') + "'}"),
            invalid + "Size of hashkey has exceeded the maximum size limit of 2048 bytes");
  EXPECT_EQ(outcome("'p':{'S':'" + std::string(2048, 'x') + "'}"), "{}");
  EXPECT_EQ(ask("GetItem", "{'TableName':'abc','Key':{'p':{'S':'a'},'q':{'S':'a'}}}"),
            "ValidationException: The provided key element does not match the schema");
  EXPECT_EQ(ask("GetItem", "{'TableName':'none','Key':{'p':{'S':'a'}}}"),
            "ResourceNotFoundException: Requested resource not found");
  EXPECT_EQ(put(",'x':{'S':'" + std::string(400 << 10, 'x') + "'}"),
            "ValidationException: Item size has exceeded the maximum allowed size");
}

TEST_F(ItemsTest, ConditionsDecide) {
  const std::string is_new = ",'ConditionExpression':'attribute_not_exists(p)'";
  EXPECT_EQ(put("", is_new), "{}");
  EXPECT_EQ(put("", is_new), "ConditionalCheckFailedException: The conditional request failed");
  const HttpResponse failed =
      send("PutItem", "{'TableName':'abc','Item':{'p':{'S':'a'}}" + is_new +
                          ",'ReturnValuesOnConditionCheckFailure':'ALL_OLD'}");
  EXPECT_NE(failed.body.find(R"("Item":{"p":{"S":"a"}})"), std::string::npos) << failed.body;
  EXPECT_EQ(put("", ",'Expected':{'p':{'Exists':false}}"),
            "ConditionalCheckFailedException: The conditional request failed");
}

TEST_F(ItemsTest, AnUpdateMakesAndChangesAnItem) {
  const std::string one = ",'ExpressionAttributeValues':{':n':{'N':'1'}}";
  EXPECT_EQ(update("ADD n :n", one + ",'ReturnValues':'ALL_NEW'"),
            "{'Attributes':{'n':{'N':'1'},'p':{'S':'a'}}}");
  EXPECT_EQ(update("ADD n :n", one + ",'ReturnValues':'UPDATED_NEW'"),
            "{'Attributes':{'n':{'N':'2'}}}");
  EXPECT_EQ(update("SET n = n + :n, m = n", one + ",'ReturnValues':'UPDATED_OLD'"),
            "{'Attributes':{'n':{'N':'2'}}}");
  EXPECT_EQ(get(), "{'Item':{'m':{'N':'2'},'n':{'N':'3'},'p':{'S':'a'}}}");
  EXPECT_EQ(update("SET p = :n", one),
            "ValidationException: One or more parameter values were invalid: Cannot update "
            "attribute p. This attribute is part of the key");
  EXPECT_EQ(update("SET x.y = :n", one),
            "ValidationException: The document path provided in the update expression is invalid "
            "for update");
  EXPECT_EQ(ask("UpdateItem", "{'TableName':'abc','Key':{'p':{'S':'b'}}}"), "{}");
  EXPECT_EQ(ask("GetItem", "{'TableName':'abc','Key':{'p':{'S':'b'}}}"),
            "{'Item':{'p':{'S':'b'}}}");
}

TEST_F(ItemsTest, OnlyAnUpdateThatBringsSomethingMakesAnItem) {
  const std::string none = "{}", made = "{'Item':{'p':{'S':'new'}";
  const std::string set = ",'ExpressionAttributeValues':{':z':{'SS':['x']}}";
  const struct {
    std::string update;
    std::string found;
  } rows[] = {
      {"'UpdateExpression':'REMOVE q'", none},
      {"'UpdateExpression':'REMOVE q.x, l[0]'", none},
      {"'UpdateExpression':'DELETE z :z'" + set, none},
      {"'UpdateExpression':'REMOVE q DELETE z :z'" + set, none},
      {"'AttributeUpdates':{'q':{'Action':'DELETE'}}", none},
      {"'AttributeUpdates':{'z':{'Action':'DELETE','Value':{'SS':['x']}}}", none},
      {"'UpdateExpression':'REMOVE q','ConditionExpression':'attribute_not_exists(p)'", none},
      {"'ReturnValues':'NONE'", made + "}}"},
      {"'AttributeUpdates':{}", made + "}}"},
      {"'UpdateExpression':'ADD z :z'" + set, made + ",'z':{'SS':['x']}}}"},
      {"'UpdateExpression':'SET z = :z REMOVE q'" + set, made + ",'z':{'SS':['x']}}}"},
      {"'UpdateExpression':'SET q = p'", made + ",'q':{'S':'new'}}}"},
      {"'UpdateExpression':'SET q = if_not_exists(q, p)'", made + ",'q':{'S':'new'}}}"},
  };
  const std::string key = "'TableName':'abc','Key':{'p':{'S':'new'}}";
  for (const auto& [update, found] : rows) {
    EXPECT_EQ(ask("UpdateItem", "{" + key + "," + update + "}"), "{}") << update;
    std::string item = ask("GetItem", "{" + key + "}");
    EXPECT_EQ(item, found) << update;
    ask("DeleteItem", "{" + key + "}");
  }
  EXPECT_EQ(ask("UpdateItem", "{" + key +
                                  ",'UpdateExpression':'REMOVE q','ReturnValues':'ALL_NEW',"
                                  "'ReturnConsumedCapacity':'TOTAL'}"),
            "{'ConsumedCapacity':{'CapacityUnits':1,'TableName':'abc'}}");
  EXPECT_EQ(ask("UpdateItem", "{" + key +
                                  ",'UpdateExpression':'REMOVE q',"
                                  "'ConditionExpression':'attribute_exists(p)'}"),
            "ConditionalCheckFailedException: The conditional request failed");
  EXPECT_EQ(ask("UpdateItem", "{" + key + ",'UpdateExpression':'REMOVE p'}").substr(0, 20),
            "ValidationException:");
  EXPECT_EQ(ask("TransactWriteItems",
                "{'TransactItems':[{'Update':{" + key + ",'UpdateExpression':'REMOVE q'}}]}"),
            "{}");
  EXPECT_EQ(ask("Scan", "{'TableName':'abc','Select':'COUNT'}"), "{'Count':0,'ScannedCount':0}");
}

// Each of these updates would go on for ever, or until the memory or the stack is full.
TEST_F(ItemsTest, AnUpdateCannotMakeAnItemThatNobodyCouldPut) {
  put(",'a':{'M':{'b':{'M':{}}}},'x':{'S':'" + std::string(300 << 10, 'x') + "'}");
  std::string answer;
  int updates = 0;
  while ((answer = update("SET a.b = a", "")) == "{}") ASSERT_LT(++updates, 40);
  EXPECT_EQ(answer, "ValidationException: Nesting Levels have exceeded supported limits");
  EXPECT_EQ(updates, 30);
  std::string copies = "SET c0 = x";
  for (int i = 1; i < 400; ++i) copies += ",c" + std::to_string(i) + "=x";
  EXPECT_EQ(update(copies, ""),
            "ValidationException: Item size to update has exceeded the maximum allowed size");
}

TEST_F(ItemsTest, AConflictIsTriedAgainInside) {
  put(",'n':{'N':'1'}");
  int others = 3;
  store_.before_execute = [&] {
    if (others-- > 0) {
      for (auto& [key, value] : store_.values) value.version += key.back() == '\1' ? 1 : 0;
    }
  };
  EXPECT_EQ(update("ADD n :n", ",'ExpressionAttributeValues':{':n':{'N':'1'}}"), "{}");
  EXPECT_LT(others, 0);
  EXPECT_EQ(get(",'ProjectionExpression':'n'"), "{'Item':{'n':{'N':'2'}}}");
}

TEST_F(ItemsTest, ARequestThatIsSentAgainActsOnce) {
  const std::string more = ",'ExpressionAttributeValues':{':n':{'N':'1'}},'ReturnValues':'ALL_NEW'";
  const HttpHeaders first{{"amz-sdk-invocation-id", "1"}};
  store_.loses_next_answer = true;
  EXPECT_EQ(update("ADD n :n", more, first).substr(0, 20), "InternalServerError:");
  const std::string once = "{'Attributes':{'n':{'N':'1'},'p':{'S':'a'}}}";
  EXPECT_EQ(update("ADD n :n", more, first), once);
  EXPECT_NE(update("ADD n :n", more, {{"amz-sdk-invocation-id", "2"}}), once);
  EXPECT_EQ(update("ADD n :n", more, first), once);
}

TEST_F(ItemsTest, ARefusalOfWhatWasSentAgainStopsTheEarlierSendings) {
  const std::string more =
      ",'ConditionExpression':'attribute_exists(p)',"
      "'ExpressionAttributeValues':{':n':{'N':'1'}},'ReturnValues':'ALL_NEW'";
  const auto sent = [&](const char* number, const char* call = "1") {
    return update("ADD n :n", more, {{"amz-sdk-invocation-id", call}, {"amz-sdk-request", number}});
  };
  EXPECT_EQ(sent("attempt=2; max=5").substr(0, 31), "ConditionalCheckFailedException");
  put("");
  EXPECT_EQ(sent("attempt=1").substr(0, 20), "ThrottlingException:");
  EXPECT_EQ(sent("attempt=2; max=5").substr(0, 20), "ThrottlingException:");
  EXPECT_EQ(get(""), "{'Item':{'p':{'S':'a'}}}");
  EXPECT_EQ(sent("attempt=3; max=5"), "{'Attributes':{'n':{'N':'1'},'p':{'S':'a'}}}");
  EXPECT_EQ(sent("attempt=1", "2"), "{'Attributes':{'n':{'N':'2'},'p':{'S':'a'}}}");
}

TEST_F(ItemsTest, APutThatIsSentAgainDoesNotOverwriteWhatCameAfterIt) {
  const std::string request = "{'TableName':'abc','Item':{'p':{'S':'a'},'n':{'N':'1'}}}";
  const HttpHeaders headers{{"amz-sdk-invocation-id", "1"}};
  store_.loses_next_answer = true;
  EXPECT_EQ(ask("PutItem", request, headers).substr(0, 20), "InternalServerError:");
  EXPECT_EQ(put(",'n':{'N':'2'}"), "{}");
  EXPECT_EQ(ask("PutItem", request, headers), "{}");
  EXPECT_EQ(get(",'ProjectionExpression':'n'"), "{'Item':{'n':{'N':'2'}}}");
}

TEST_F(ItemsTest, APutThatIsSentAgainActsOnceWhateverTableWasCached) {
  struct GroupPerTable : RememberingStore {
    Result<kv::BatchOutcome> execute(kv::Batch batch, Deadline deadline) override {
      batch.token += batch.conditions.at(0).key;
      return RememberingStore::execute(std::move(batch), deadline);
    }
  };
  GroupPerTable groups;
  DynamoDbAdapter other(clock_, scheduler_, chance_, groups, nullptr, {});
  const auto put_at_other = [&](const std::string& number) {
    const HttpRequest request = request_for(
        "PutItem", "{'TableName':'abc','Item':{'p':{'S':'a'},'n':{'N':'" + number + "'}}}",
        {{"amz-sdk-invocation-id", "1"}});
    groups.values = store_.values;
    EXPECT_EQ(send_to(other, request).status, 200);
    store_.values = groups.values;
  };
  put_at_other("1");
  ask("DeleteTable", "{'TableName':'abc'}");
  create_simple("abc");
  for (const char* number : {"2", "3", "2"}) put_at_other(number);
  EXPECT_EQ(get(",'ProjectionExpression':'n'"), "{'Item':{'n':{'N':'3'}}}");
}

TEST_F(ItemsTest, ATableThatWasMadeAnewElsewhereIsNotMistakenForTheOldOne) {
  put("");
  DynamoDbAdapter other(clock_, scheduler_, chance_, store_, nullptr, {});
  const auto ask_other = [&](const std::string& operation, const std::string& request) {
    const HttpRequest http = make_request(
        "POST", "/", {{"X-Amz-Target", "DynamoDB_20120810." + operation}}, quoted(request));
    return on_fiber([&] { return other.handle(http, Deadline::in(clock_, kLimit)); }).status;
  };
  EXPECT_EQ(ask_other("DeleteTable", "{'TableName':'abc'}"), 200);
  EXPECT_EQ(put("").substr(0, 26), "ResourceNotFoundException:");
  EXPECT_EQ(ask_other("CreateTable",
                      "{'TableName':'abc','BillingMode':'PAY_PER_REQUEST','KeySchema':[{"
                      "'AttributeName':'q','KeyType':'HASH'}],'AttributeDefinitions':[{"
                      "'AttributeName':'q','AttributeType':'N'}]}"),
            200);
  EXPECT_EQ(get(), "ValidationException: The provided key element does not match the schema");
  EXPECT_EQ(ask("GetItem", "{'TableName':'abc','Key':{'q':{'N':'1'}}}"), "{}");
}

TEST_F(ItemsTest, CapacityIsCounted) {
  const std::string total = ",'ReturnConsumedCapacity':'TOTAL'";
  EXPECT_EQ(put(",'x':{'S':'" + std::string(1100, 'x') + "'}", total),
            "{'ConsumedCapacity':{'CapacityUnits':2,'TableName':'abc'}}");
  EXPECT_EQ(put("", total), "{'ConsumedCapacity':{'CapacityUnits':2,'TableName':'abc'}}");
  EXPECT_NE(get(total).find("'CapacityUnits':5E-1"), std::string::npos) << get(total);
  EXPECT_NE(get(total + ",'ConsistentRead':true").find("'CapacityUnits':1,"), std::string::npos);
}

TEST_F(ItemsTest, LegacyMembersAreNeverMixedWithExpressions) {
  EXPECT_EQ(put("", ",'ConditionExpression':'attribute_exists(p)','Expected':{}"),
            "ValidationException: Can not use both expression and non-expression parameters in the "
            "same request: Non-expression parameters: {Expected} Expression parameters: "
            "{ConditionExpression}");
}

}  // namespace
}  // namespace keelson::api::dynamodb
