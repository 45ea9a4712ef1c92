#include "core/dynamodb/values/request_limits.h"

#include <boost/json.hpp>

#include "tests/core/dynamodb/dynamodb_fixture.h"

namespace keelson::api::dynamodb {
namespace {

class RequestLimitsTest : public DynamoDbFixture {
 protected:
  static std::string letters(std::size_t count) { return std::string(count, 'n'); }

  // 2 octets each in UTF-8.
  static std::string umlauts(std::size_t count) {
    std::string text;
    for (std::size_t i = 0; i < count; ++i) text += "\u00e4";
    return text;
  }

  static std::string index(const std::string& name, const std::string& projection) {
    return "'GlobalSecondaryIndexes':[{'IndexName':'" + name +
           "','KeySchema':[{'AttributeName':'q','KeyType':'HASH'}],'Projection':{" + projection +
           "}}]";
  }

  static std::string list_of(int count, const std::string& element) {
    std::string list;
    for (int i = 0; i < count; ++i) list += (i == 0 ? "" : ",") + element;
    return "[" + list + "]";
  }

  static std::string numbered(int count) {
    std::string list;
    for (int i = 0; i < count; ++i) list += (i == 0 ? "'" : ",'") + std::to_string(i) + "'";
    return "[" + list + "]";
  }
};

TEST_F(RequestLimitsTest, MembersKeepTheServiceModel) {
  const std::string include = "'ProjectionType':'INCLUDE','NonKeyAttributes':";
  const struct {
    const char* operation;
    std::string request;
    const char* fault;  // A part of the message; nullptr: none.
  } kTable[] = {
      {"CreateTable", "'KeySchema':[{'AttributeName':''}]",
       "'keySchema.1.member.attributeName' failed to satisfy constraint: Member must have length "
       "greater than or equal to 1"},
      {"CreateTable", "'KeySchema':[{'AttributeName':'" + letters(255) + "'}]", nullptr},
      {"CreateTable", "'KeySchema':[{'AttributeName':'" + umlauts(255) + "'}]", nullptr},
      {"CreateTable", "'KeySchema':[{'AttributeName':'" + letters(256) + "'}]", "equal to 255"},
      {"CreateTable", "'KeySchema':[]", "'keySchema'"},
      {"CreateTable", "'AttributeDefinitions':[{'AttributeName':'" + letters(256) + "'}]",
       "'attributeDefinitions.1.member.attributeName'"},
      {"CreateTable", index("by", ""), "'globalSecondaryIndexes.1.member.indexName'"},
      {"CreateTable", index("by q", ""), "regular expression pattern: [a-zA-Z0-9_.-]+"},
      {"CreateTable", index(letters(256), ""), "equal to 255"},
      {"CreateTable", index("by-q", include + "[]"), "greater than or equal to 1"},
      {"CreateTable", index("by-q", include + "['a','b','a']"), "Duplicate element in"},
      {"CreateTable", index("by-q", include + "['" + letters(256) + "']"), "equal to 255"},
      {"CreateTable", index("by-q", include + numbered(20)), nullptr},
      {"CreateTable", index("by-q", include + numbered(21)), "less than or equal to 20"},
      {"CreateTable", "'ProvisionedThroughput':{'ReadCapacityUnits':0}",
       "'provisionedThroughput.readCapacityUnits'"},
      {"CreateTable", "'Tags':[]", nullptr},
      {"UpdateTable", "'GlobalSecondaryIndexUpdates':[{'Delete':{'IndexName':'x'}}]",
       "'globalSecondaryIndexUpdates.1.member.delete.indexName'"},
      {"UpdateTimeToLive", "'TimeToLiveSpecification':{'AttributeName':'" + letters(256) + "'}",
       "'timeToLiveSpecification.attributeName'"},
      {"UpdateContinuousBackups", "'PointInTimeRecoverySpecification':{'RecoveryPeriodInDays':36}",
       "equal to 35"},
      {"TagResource", "'Tags':[]", "'tags'"},
      {"TagResource", "'Tags':[{'Key':'','Value':''}]", "'tags.1.member.key'"},
      {"TagResource", "'Tags':[{'Key':'" + umlauts(128) + "','Value':''}]", nullptr},
      {"TagResource", "'Tags':[{'Key':'" + letters(129) + "','Value':''}]", "equal to 128"},
      {"TagResource", "'Tags':[{'Key':'k','Value':'" + letters(257) + "'}]", "equal to 256"},
      {"UntagResource", "'TagKeys':[]", "'tagKeys'"},
      {"UntagResource", "'TagKeys':['']", "'tagKeys'"},
      {"ListTables", "'Limit':0", "greater than or equal to 1"},
      {"ListTables", "'Limit':101", "less than or equal to 100"},
      {"ListTables", "'ExclusiveStartTableName':'a'", "'exclusiveStartTableName'"},
      {"Scan", "'Limit':101", nullptr},
      {"Scan", "'Segment':-1,'TotalSegments':2", "'segment'"},
      {"Scan", "'Segment':0,'TotalSegments':1000001", "equal to 1000000"},
      {"Scan", "'AttributesToGet':['']", "'attributesToGet'"},
      {"Query", "'IndexName':''", "'indexName'"},
      {"Query", "'KeyConditions':{'':{}}", "at least one character"},
      {"UpdateItem", "'AttributeUpdates':{'" + letters(65'536) + "':{}}", "less than 65536 bytes"},
      {"GetItem", "'Key':{'Limit':{'S':'x'}}", nullptr},
      {"TransactWriteItems", "'ClientRequestToken':'" + letters(37) + "'", "equal to 36"},
      {"TransactWriteItems", "'TransactItems':" + list_of(101, "{}"), "equal to 100"},
      {"ExecuteStatement", "'Statement':''", "'statement'"},
      {"ExecuteStatement", "'Statement':'" + letters(8193) + "'", "equal to 8192"},
      {"BatchExecuteStatement", "'Statements':" + list_of(26, "{}"), "equal to 25"},
  };
  for (const auto& row : kTable) {
    const auto request = boost::json::parse(quoted("{" + row.request + "}"));
    const auto members = Members::of(request, "The request");
    const auto checked = check_limits(row.operation, *members);
    const std::string said = checked ? "" : checked.error().message;
    const std::string name = row.operation + (" " + row.request.substr(0, 100));
    EXPECT_EQ(checked.has_value(), row.fault == nullptr) << name << ": " << said;
    if (row.fault != nullptr) {
      EXPECT_NE(said.find(row.fault), said.npos) << name << ": " << said;
    }
  }
}

TEST_F(RequestLimitsTest, NamesOfAttributesHaveALength) {
  create_simple("abc");
  const std::string too_long =
      "ValidationException: 1 validation error detected: Attribute name is too large, must be less "
      "than 65536 bytes";
  const struct {
    std::string item, expected;
  } kTable[] = {
      {"'" + letters(65'535) + "':{'S':'v'}", "{}"},
      {"'" + letters(65'536) + "':{'S':'v'}", too_long},
      {"'m':{'M':{'" + letters(65'536) + "':{'S':'v'}}}", too_long},
      {"'m':{'M':{'':{'S':'v'}}}", "{}"},
      {"'':{'S':'v'}",
       "ValidationException: One or more parameter values were invalid: An attribute name must "
       "have at least one character"},
  };
  for (const auto& row : kTable) {
    EXPECT_EQ(ask("PutItem", "{'TableName':'abc','Item':{'p':{'S':'a'}," + row.item + "}}"),
              row.expected)
        << row.item.substr(0, 20);
  }
}

TEST_F(RequestLimitsTest, TagsHaveTheirRules) {
  create_simple("abc");
  const auto tag = [&](const std::string& tags) {
    return ask("TagResource",
               "{'ResourceArn':'arn:aws:dynamodb:r:0:table/abc','Tags':" + tags + "}");
  };
  std::string many;
  for (int i = 0; i < 50; ++i) {
    many += (i == 0 ? "" : ",") + ("{'Key':'" + std::to_string(i)) + "','Value':''}";
  }
  EXPECT_EQ(tag("[" + many + "]"), "{}");
  EXPECT_EQ(tag("[{'Key':'one more','Value':''}]"),
            "ValidationException: Number of Tags exceed the current limit for the provided "
            "ResourceArn");
  EXPECT_EQ(tag("[{'Key':'aws:x','Value':''}]"),
            "ValidationException: Tag Key cannot be prefixed with aws:, Key: aws:x");
  EXPECT_NE(tag("[{'Key':'0','Value':'100%'}]").find("ValidationException: Tags have letters"),
            std::string::npos);
}

}  // namespace
}  // namespace keelson::api::dynamodb
