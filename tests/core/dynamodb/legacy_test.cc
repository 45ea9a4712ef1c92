#include "core/dynamodb/expressions/legacy.h"

#include "tests/core/dynamodb/dynamodb_fixture.h"

namespace keelson::api::dynamodb {
namespace {

class LegacyTest : public DynamoDbFixture {
 protected:
  LegacyTest() {
    create_simple("abc");
    ask("PutItem", "{'TableName':'abc','Item':{'p':{'S':'a'},'n':{'N':'5'},'t':{'SS':['x','y']}}}");
  }

  bool is_expected(const std::string& expected, const std::string& more = "") {
    const std::string answer =
        ask("UpdateItem",
            "{'TableName':'abc','Key':{'p':{'S':'a'}},'Expected':{" + expected + "}" + more + "}");
    EXPECT_TRUE(answer == "{}" || answer.starts_with("ConditionalCheckFailed")) << answer;
    return answer == "{}";
  }
  std::string update(const std::string& updates) {
    return ask("UpdateItem",
               "{'TableName':'abc','Key':{'p':{'S':'a'}},'ReturnValues':'ALL_NEW',"
               "'AttributeUpdates':{" +
                   updates + "}}");
  }
  static std::string test(const std::string& attribute, const std::string& comparison,
                          const std::string& values) {
    return "'" + attribute + "':{'ComparisonOperator':'" + comparison + "'" +
           (values.empty() ? "" : ",'AttributeValueList':[" + values + "]") + "}";
  }
};

TEST_F(LegacyTest, ExpectationsDecide) {
  EXPECT_TRUE(is_expected("'n':{'Value':{'N':'5.0'}}"));
  EXPECT_FALSE(is_expected("'n':{'Value':{'N':'6'}}"));
  EXPECT_TRUE(is_expected("'q':{'Exists':false}"));
  EXPECT_FALSE(is_expected("'n':{'Exists':false}"));
  EXPECT_TRUE(is_expected(test("n", "BETWEEN", "{'N':'1'},{'N':'5'}")));
  EXPECT_TRUE(is_expected(test("n", "IN", "{'N':'1'},{'N':'5'}")));
  EXPECT_TRUE(is_expected(test("t", "CONTAINS", "{'S':'x'}")));
  EXPECT_TRUE(is_expected(test("t", "NOT_CONTAINS", "{'S':'z'}")));
  EXPECT_FALSE(is_expected(test("q", "NOT_CONTAINS", "{'S':'z'}")));
  EXPECT_TRUE(is_expected(test("n", "NOT_NULL", "") + "," + test("q", "NULL", "")));
  const std::string one_of_two = test("n", "EQ", "{'N':'5'}") + "," + test("q", "NOT_NULL", "");
  EXPECT_FALSE(is_expected(one_of_two));
  EXPECT_TRUE(is_expected(one_of_two, ",'ConditionalOperator':'OR'"));
}

TEST_F(LegacyTest, UpdatesChangeAttributes) {
  EXPECT_EQ(update("'n':{'Action':'ADD','Value':{'N':'1'}},'t':{'Action':'DELETE','Value':{'SS':["
                   "'x']}},'u':{'Value':{'S':'u'}}"),
            "{'Attributes':{'n':{'N':'6'},'p':{'S':'a'},'t':{'SS':['y']},'u':{'S':'u'}}}");
  EXPECT_EQ(update("'n':{'Action':'DELETE'},'t':{'Action':'DELETE'},'l':{'Action':'ADD','Value':{"
                   "'L':[{'N':'1'}]}}"),
            "{'Attributes':{'l':{'L':[{'N':'1'}]},'p':{'S':'a'},'u':{'S':'u'}}}");
  EXPECT_EQ(update("'n':{'Action':'PUT'}").substr(0, 20), "ValidationException:");
}

// An expression and an older member are refused together, but for KeyConditions.
TEST_F(LegacyTest, ExpressionsStandBesideKeyConditionsAlone) {
  const std::string keys = "'KeyConditions':{" + test("p", "EQ", "{'S':'a'}") + "}";
  const std::string key_expression =
      "'KeyConditionExpression':'p = :p','ExpressionAttributeValues':{':p':{'S':'a'}}";
  const std::string filter =
      "'FilterExpression':'n = :n','ExpressionAttributeValues':{':n':{'N':'5'}}";
  const std::string old_filter = "'QueryFilter':{" + test("n", "EQ", "{'N':'5'}") + "}";
  const std::string update =
      "'UpdateExpression':'SET n = :n','ExpressionAttributeValues':{':n':{'N':'5'}}";
  const std::string key = "'Key':{'p':{'S':'a'}},";
  const struct {
    // The members that the error names as mixed; empty if there is no error.
    std::string operation, request, refused;
  } kTable[] = {
      {"Query", keys, ""},
      {"Query", keys + "," + filter, ""},
      {"Query", keys + ",'ProjectionExpression':'n'", ""},
      {"Query", keys + ",'ProjectionExpression':'n'," + filter, ""},
      {"Query", keys + "," + old_filter + ",'AttributesToGet':['n']", ""},
      {"Query", keys + "," + key_expression,
       "{KeyConditions} Expression parameters: "
       "{KeyConditionExpression}"},
      {"Query", keys + "," + filter + "," + old_filter,
       "{QueryFilter} Expression parameters: "
       "{FilterExpression}"},
      {"Query", keys + "," + filter + ",'AttributesToGet':['n']", "{AttributesToGet}"},
      {"Query", keys + "," + filter + ",'ConditionalOperator':'AND'", "{ConditionalOperator}"},
      {"Query", key_expression + "," + old_filter, "{QueryFilter}"},
      {"Query", key_expression + ",'AttributesToGet':['n']", "{AttributesToGet}"},
      {"Scan", filter + ",'ScanFilter':{" + test("n", "EQ", "{'N':'5'}") + "}", "{ScanFilter}"},
      {"Scan", filter + ",'AttributesToGet':['n']", "{AttributesToGet}"},
      {"GetItem", key + "'ProjectionExpression':'n','AttributesToGet':['n']", "{AttributesToGet}"},
      {"UpdateItem", key + update + ",'AttributeUpdates':{'n':{'Value':{'N':'5'}}}",
       "{AttributeUpdates}"},
      {"UpdateItem", key + update + ",'Expected':{'n':{'Value':{'N':'5'}}}", "{Expected}"},
      {"DeleteItem",
       key + "'ConditionExpression':'attribute_exists(q)','Expected':{'n':{'Value':{'N':'5'}}}",
       "{Expected}"},
  };
  for (const auto& row : kTable) {
    const std::string answer = ask(row.operation, "{'TableName':'abc'," + row.request + "}");
    if (row.refused.empty()) {
      EXPECT_NE(answer.find("{'Count':1,"), std::string::npos) << row.request << answer;
    } else {
      EXPECT_NE(answer.find("Non-expression parameters: " + row.refused), std::string::npos)
          << row.request << answer;
    }
  }
}

}  // namespace
}  // namespace keelson::api::dynamodb
