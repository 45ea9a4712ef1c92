#include "tests/core/dynamodb/dynamodb_fixture.h"

namespace keelson::api::dynamodb {
namespace {

class TablesTest : public DynamoDbFixture {};

TEST_F(TablesTest, ATableIsCreatedDescribedListedAndDeleted) {
  create_sorted("music", "N");
  const std::string described = ask("DescribeTable", "{'TableName':'music'}");
  for (const char* part :
       {"'TableStatus':'ACTIVE'", "'TableName':'music'", "'ItemCount':0", "'TableSizeBytes':0",
        "'CreationDateTime':1700000000", "'DeletionProtectionEnabled':false",
        "'KeySchema':[{'AttributeName':'p','KeyType':'HASH'},",
        "{'AttributeName':'s','KeyType':'RANGE'}]",
        "'TableArn':'arn:aws:dynamodb:us-east-1:000000000000:table/music'",
        "'BillingModeSummary':{'BillingMode':'PAY_PER_REQUEST'"}) {
    EXPECT_NE(described.find(part), std::string::npos) << part << described;
  }
  EXPECT_EQ(described.find("null"), std::string::npos);
  create_simple("abc");
  EXPECT_EQ(ask("ListTables", "{}"), "{'TableNames':['abc','music']}");
  EXPECT_EQ(ask("ListTables", "{'Limit':1}"),
            "{'LastEvaluatedTableName':'abc','TableNames':['abc']}");
  EXPECT_EQ(ask("ListTables", "{'ExclusiveStartTableName':'abc'}"), "{'TableNames':['music']}");

  const std::string arn = "arn:aws:dynamodb:eu-west-1:123456789012:table/music";
  EXPECT_NE(ask("DeleteTable", "{'TableName':'" + arn + "'}").find("'TableStatus':'DELETING'"),
            std::string::npos);
  EXPECT_EQ(ask("DescribeTable", "{'TableName':'music'}"),
            "ResourceNotFoundException: Requested resource not found: Table: music not found");
  EXPECT_EQ(ask("ListTables", "{}"), "{'TableNames':['abc']}");
}

TEST_F(TablesTest, ANameIsTakenOnce) {
  create_simple("abc");
  EXPECT_EQ(ask("CreateTable",
                "{'TableName':'abc','BillingMode':'PAY_PER_REQUEST','KeySchema':[{'AttributeName':"
                "'p','KeyType':'HASH'}],'AttributeDefinitions':[{'AttributeName':'p',"
                "'AttributeType':'S'}]}"),
            "ResourceInUseException: Table already exists: abc");
}

TEST_F(TablesTest, DefinitionsThatDoNotFitAreRefused) {
  const auto outcome = [&](const std::string& keys, const std::string& definitions,
                           const std::string& more = ",'BillingMode':'PAY_PER_REQUEST'") {
    return ask("CreateTable", "{'TableName':'abc','KeySchema':[" + keys +
                                  "],'AttributeDefinitions':[" + definitions + "]" + more + "}");
  };
  const std::string p = "{'AttributeName':'p','KeyType':'HASH'}";
  const std::string a = "{'AttributeName':'p','AttributeType':'S'}";
  const std::string b = "{'AttributeName':'q','AttributeType':'S'}";
  const std::string invalid = "ValidationException: One or more parameter values were invalid: ";
  EXPECT_EQ(outcome(p, a + "," + b), invalid +
                                         "Some AttributeDefinitions are not used. "
                                         "AttributeDefinitions: [p, q], keys used: [p]");
  EXPECT_EQ(outcome(p, b), invalid +
                               "Some index key attributes are not defined in "
                               "AttributeDefinitions. Keys: [p], AttributeDefinitions: [q]");
  EXPECT_EQ(outcome("{'AttributeName':'p','KeyType':'RANGE'}", a),
            "ValidationException: Invalid KeySchema: The first KeySchemaElement is not a HASH key "
            "type");
  EXPECT_EQ(outcome(p, a, ""), invalid +
                                   "ReadCapacityUnits and WriteCapacityUnits must both be "
                                   "specified when BillingMode is PROVISIONED");
  EXPECT_EQ(outcome(p, a,
                    ",'BillingMode':'PAY_PER_REQUEST','StreamSpecification':{'StreamEnabled':"
                    "true}"),
            invalid + "StreamViewType is required when StreamEnabled is true");
  EXPECT_EQ(ask("CreateTable", "{'TableName':'a'}"),
            "ValidationException: TableName must be at least 3 characters long and at most 255 "
            "characters long");
  EXPECT_EQ(ask("CreateTable", "{'TableName':7}"),
            "SerializationException: TableName must be a string");
}

TEST_F(TablesTest, AProtectedTableStays) {
  create_simple("abc");
  ask("UpdateTable", "{'TableName':'abc','DeletionProtectionEnabled':true}");
  EXPECT_EQ(ask("DeleteTable", "{'TableName':'abc'}"),
            "ValidationException: Resource cannot be deleted as it is currently protected against "
            "deletion. Disable deletion protection first.");
  ask("UpdateTable", "{'TableName':'abc','DeletionProtectionEnabled':false}");
  EXPECT_EQ(ask("DeleteTable", "{'TableName':'abc'}").find("Exception"), std::string::npos);
}

TEST_F(TablesTest, AnUpdateChangesSomething) {
  create_simple("abc");
  EXPECT_TRUE(ask("UpdateTable", "{'TableName':'abc'}")
                  .starts_with("ValidationException: At least one of ProvisionedThroughput"));
}

// Settings that have no effect here are still described.
TEST_F(TablesTest, SettingsWithoutAnEffectAreRemembered) {
  create(
      "abc", "",
      ",{'AttributeName':'q','AttributeType':'S'}],'OnDemandThroughput':{'MaxReadRequestUnits':10,"
      "'MaxWriteRequestUnits':20},'WarmThroughput':{'ReadUnitsPerSecond':13000},"
      "'GlobalSecondaryIndexes':[{'IndexName':'by-q','KeySchema':[{'AttributeName':'q',"
      "'KeyType':'HASH'}],'Projection':{'ProjectionType':'ALL'},'OnDemandThroughput':"
      "{'MaxReadRequestUnits':30}}]");
  const auto has = [&](const std::string& part) {
    return ask("DescribeTable", "{'TableName':'abc'}").find(part) != std::string::npos;
  };
  EXPECT_TRUE(has("'OnDemandThroughput':{'MaxReadRequestUnits':10,'MaxWriteRequestUnits':20}"));
  EXPECT_TRUE(has("'OnDemandThroughput':{'MaxReadRequestUnits':30}"));
  EXPECT_TRUE(has("'WarmThroughput':{'ReadUnitsPerSecond':13000,'WriteUnitsPerSecond':4000,"));

  ask("UpdateTable",
      "{'TableName':'abc','OnDemandThroughput':"
      "{'MaxReadRequestUnits':-1},'GlobalSecondaryIndexUpdates':[{'Update':{'IndexName':'by-q',"
      "'OnDemandThroughput':{'MaxWriteRequestUnits':40},'WarmThroughput':{'WriteUnitsPerSecond':"
      "5000}}}]}");
  EXPECT_TRUE(has("'OnDemandThroughput':{'MaxWriteRequestUnits':20}"));
  EXPECT_TRUE(has("'OnDemandThroughput':{'MaxReadRequestUnits':30,'MaxWriteRequestUnits':40}"));
  EXPECT_TRUE(has("'WarmThroughput':{'ReadUnitsPerSecond':12000,'WriteUnitsPerSecond':5000,"));
}

// Clients send the definitions of all keys again with a new index, and may be wrong about them.
TEST_F(TablesTest, ANewIndexDefinesItsOwnKeysAlone) {
  create_simple("abc");
  const auto add = [&](const std::string& name, const std::string& key,
                       const std::string& definitions) {
    return ask("UpdateTable", "{'TableName':'abc','AttributeDefinitions':[" + definitions +
                                  "],'GlobalSecondaryIndexUpdates':[{'Create':{'IndexName':'" +
                                  name + "','KeySchema':[{'AttributeName':'" + key +
                                  "','KeyType':'HASH'}],'Projection':{'ProjectionType':'ALL'}}}]}");
  };
  const std::string p_as_number = "{'AttributeName':'p','AttributeType':'N'}";
  EXPECT_NE(add("by-p", "p", p_as_number).find("Attributes cannot be redefined"),
            std::string::npos);
  EXPECT_NE(add("by-q", "q", p_as_number).find("not defined in AttributeDefinitions"),
            std::string::npos);
  const std::string answer =
      add("by-q", "q", p_as_number + ",{'AttributeName':'q','AttributeType':'S'}");
  EXPECT_NE(answer.find("'AttributeDefinitions':[{'AttributeName':'p','AttributeType':'S'},"
                        "{'AttributeName':'q','AttributeType':'S'}]"),
            std::string::npos)
      << answer;
}

TEST_F(TablesTest, AnIndexThatIsNotThereIsNotChanged) {
  create_simple("abc");
  EXPECT_EQ(ask("UpdateTable",
                "{'TableName':'abc','DeletionProtectionEnabled':true,'GlobalSecondaryIndexUpdates':"
                "[{'Delete':{'IndexName':'by-q'}}]}"),
            "ResourceNotFoundException: Requested resource not found: Index by-q for table abc");
  EXPECT_NE(ask("DescribeTable", "{'TableName':'abc'}").find("'DeletionProtectionEnabled':false"),
            std::string::npos);
}

// Clients compare these texts.
TEST_F(TablesTest, EachOperationHasItsWordsForATableThatIsNotThere) {
  const std::string name = "'TableName':'none'";
  const std::string key = "'Key':{'p':{'S':'a'}}";
  const std::string arn = "arn:aws:dynamodb:r:0:table/none";
  const std::string named =
      "ResourceNotFoundException: Requested resource not found: Table: none not found";
  const std::string by_arn =
      "ResourceNotFoundException: Requested resource not found: ResourceArn: " + arn + " not found";
  const std::string unnamed = "ResourceNotFoundException: Requested resource not found";
  const std::string backups = "TableNotFoundException: Table not found: none";
  const struct {
    std::string operation, request, expected;
  } kTable[] = {
      {"DescribeTable", name, named},
      {"DeleteTable", name, named},
      {"UpdateTable", name + ",'DeletionProtectionEnabled':true", named},
      {"DescribeTimeToLive", name, named},
      {"UpdateTimeToLive", name + ",'TimeToLiveSpecification':{'AttributeName':'t','Enabled':true}",
       named},
      {"DescribeContributorInsights", name, named},
      {"ListTagsOfResource", "'ResourceArn':'" + arn + "'", by_arn},
      {"TagResource", "'ResourceArn':'" + arn + "','Tags':[{'Key':'k','Value':'v'}]", by_arn},
      {"UntagResource", "'ResourceArn':'" + arn + "','TagKeys':['k']", by_arn},
      {"DescribeContinuousBackups", name, backups},
      {"UpdateContinuousBackups",
       name + ",'PointInTimeRecoverySpecification':{'PointInTimeRecoveryEnabled':false}", backups},
      {"GetItem", name + "," + key, unnamed},
      {"PutItem", name + ",'Item':{'p':{'S':'a'}}", unnamed},
      {"UpdateItem", name + "," + key, unnamed},
      {"DeleteItem", name + "," + key, unnamed},
      {"Scan", name, unnamed},
      {"Query",
       name + ",'KeyConditionExpression':'p = :p','ExpressionAttributeValues':{':p':{'S':'a'}}",
       unnamed},
      {"BatchGetItem", "'RequestItems':{'none':{'Keys':[{'p':{'S':'a'}}]}}", unnamed},
      {"BatchWriteItem", "'RequestItems':{'none':[{'DeleteRequest':{" + key + "}}]}", unnamed},
      {"TransactGetItems", "'TransactItems':[{'Get':{" + name + "," + key + "}}]", unnamed},
      {"TransactWriteItems", "'TransactItems':[{'Delete':{" + name + "," + key + "}}]", unnamed},
      {"ExecuteStatement", "'Statement':'SELECT * FROM none'", unnamed},
  };
  for (const auto& row : kTable) {
    EXPECT_EQ(ask(row.operation, "{" + row.request + "}"), row.expected) << row.operation;
  }
}

TEST_F(TablesTest, TimeToLiveIsSwitchedOnAndOffOnce) {
  create_simple("abc");
  const auto set = [&](const std::string& enabled) {
    return ask("UpdateTimeToLive",
               "{'TableName':'abc','TimeToLiveSpecification':{'AttributeName':'t','Enabled':" +
                   enabled + "}}");
  };
  EXPECT_EQ(ask("DescribeTimeToLive", "{'TableName':'abc'}"),
            "{'TimeToLiveDescription':{'TimeToLiveStatus':'DISABLED'}}");
  EXPECT_EQ(set("false"), "ValidationException: TimeToLive is already disabled");
  EXPECT_EQ(set("true"), "{'TimeToLiveSpecification':{'AttributeName':'t','Enabled':true}}");
  EXPECT_EQ(set("true"), "ValidationException: TimeToLive is already enabled");
  EXPECT_EQ(ask("DescribeTimeToLive", "{'TableName':'abc'}"),
            "{'TimeToLiveDescription':{'TimeToLiveStatus':'ENABLED','AttributeName':'t'}}");
  EXPECT_EQ(set("false"), "{'TimeToLiveSpecification':{'AttributeName':'t','Enabled':false}}");
}

TEST_F(TablesTest, TagsAreKept) {
  create("abc", "", "],'Tags':[{'Key':'a','Value':'1'}]");
  ask("TagResource",
      "{'ResourceArn':'arn:aws:dynamodb:r:0:table/abc','Tags':[{'Key':'b','Value':'2'}]}");
  EXPECT_EQ(ask("ListTagsOfResource", "{'ResourceArn':'arn:aws:dynamodb:r:0:table/abc'}"),
            "{'Tags':[{'Key':'a','Value':'1'},{'Key':'b','Value':'2'}]}");
  ask("UntagResource", "{'ResourceArn':'arn:aws:dynamodb:r:0:table/abc','TagKeys':['a','z']}");
  EXPECT_EQ(ask("ListTagsOfResource", "{'ResourceArn':'arn:aws:dynamodb:r:0:table/abc'}"),
            "{'Tags':[{'Key':'b','Value':'2'}]}");
}

TEST_F(TablesTest, WhatClientsProbeForIsAnswered) {
  create_simple("abc");
  EXPECT_EQ(ask("DescribeEndpoints", "{}", {{"Host", "db:9001"}}),
            "{'Endpoints':[{'Address':'db:9001','CachePeriodInMinutes':1440}]}");
  EXPECT_NE(ask("DescribeLimits", "{}").find("'TableMaxReadCapacityUnits':40000"),
            std::string::npos);
  EXPECT_NE(ask("DescribeContinuousBackups", "{'TableName':'abc'}")
                .find("'PointInTimeRecoveryStatus':'DISABLED'"),
            std::string::npos);
  EXPECT_EQ(ask("UpdateContinuousBackups",
                "{'TableName':'abc','PointInTimeRecoverySpecification':"
                "{'PointInTimeRecoveryEnabled':true}}"),
            "ValidationException: PointInTimeRecoverySpecification is not supported here. Nothing "
            "was changed.");
}

}  // namespace
}  // namespace keelson::api::dynamodb
