#include "tests/core/dynamodb/dynamodb_fixture.h"

namespace keelson::api::dynamodb {
namespace {

class QueryTest : public DynamoDbFixture {
 protected:
  void put(const std::string& table, const std::string& item) {
    EXPECT_EQ(ask("PutItem", "{'TableName':'" + table + "','Item':{" + item + "}}"), "{}");
  }

  void fill(int count) {
    create_sorted("abc", "N");
    for (int i = 0; i < count; ++i) {
      put("abc", "'p':{'S':'a'},'s':{'N':'" + std::to_string(i) + "'},'v':{'N':'" +
                     std::to_string(i % 3) + "'}");
    }
    put("abc", "'p':{'S':'b'},'s':{'N':'100'}");
  }

  // The sort keys that were found, "1 2 3", with "..." if there is more.
  std::string found(const std::string& condition, const std::string& more = "") {
    const std::string answer =
        ask("Query", "{'TableName':'abc','KeyConditionExpression':'" + condition +
                         "','ExpressionAttributeValues':{':a':{'S':'a'}" +
                         (condition.find(":x") == std::string::npos ? "" : ",':x':{'N':'3'}") +
                         (condition.find(":y") == std::string::npos ? "" : ",':y':{'N':'5'}") +
                         (more.find(":v") == std::string::npos ? "" : ",':v':{'N':'1'}") + "}" +
                         more + "}");
    return sort_keys(answer);
  }

  static std::string sort_keys(const std::string& answer) {
    const std::size_t items = answer.find("'Items'");
    if (items == std::string::npos) return answer;
    std::string keys;
    const std::string mark = "'s':{'N':'";
    for (std::size_t at = answer.find(mark, items); at != std::string::npos;
         at = answer.find(mark, at + 1)) {
      const std::size_t begin = at + mark.size();
      keys += (keys.empty() ? "" : " ") + answer.substr(begin, answer.find('\'', begin) - begin);
    }
    return keys + (answer.find("LastEvaluatedKey") == std::string::npos ? "" : " ...");
  }
};

TEST_F(QueryTest, SortKeysAreFoundByEveryTest) {
  fill(7);
  EXPECT_EQ(found("p = :a"), "0 1 2 3 4 5 6");
  EXPECT_EQ(found("p = :a AND s = :x"), "3");
  EXPECT_EQ(found("p = :a AND s < :x"), "0 1 2");
  EXPECT_EQ(found("(p = :a) AND (s <= :x)"), "0 1 2 3");
  EXPECT_EQ(found("s > :x AND :a = p"), "4 5 6");
  EXPECT_EQ(found(":a = p AND :x < s"), "4 5 6");
  EXPECT_EQ(found("p = :a AND :x >= s"), "0 1 2 3");
  EXPECT_EQ(found("p = :a AND s >= :x"), "3 4 5 6");
  EXPECT_EQ(found("p = :a AND s BETWEEN :x AND :y"), "3 4 5");
}

TEST_F(QueryTest, PagesGoOnWhereTheLastOneEnded) {
  fill(7);
  for (const bool is_forward : {true, false}) {
    const std::string order = is_forward ? "" : ",'ScanIndexForward':false";
    std::string all, start;
    for (int page = 0; page < 4; ++page) {
      const std::string keys = found("p = :a", order + ",'Limit':2" + start);
      all += keys + "|";
      if (!keys.ends_with("...")) break;
      const std::string last = keys.substr(2, 1);
      start = ",'ExclusiveStartKey':{'p':{'S':'a'},'s':{'N':'" + last + "'}}";
      ask("DeleteItem",
          "{'TableName':'abc','Key':{'p':{'S':'a'},'s':{'N':'" + last + "'}}}");  // It may be gone.
    }
    EXPECT_EQ(all, is_forward ? "0 1 ...|2 3 ...|4 5 ...|6|" : "6 4 ...|2 0 ...||") << is_forward;
  }
}

TEST_F(QueryTest, TheNewestItemsCostNoMoreCallsThanTheOldest) {
  fill(300);
  int calls = 0;
  store_.before_call = [&calls] { ++calls; };
  EXPECT_EQ(found("p = :a", ",'Limit':2"), "0 1 ...");
  const int forwards = std::exchange(calls, 0);
  EXPECT_EQ(found("p = :a", ",'Limit':2,'ScanIndexForward':false"), "299 298 ...");
  EXPECT_EQ(calls, forwards);
  store_.before_call = {};
}

TEST_F(QueryTest, FiltersComeAfterTheLimit) {
  fill(7);
  EXPECT_EQ(found("p = :a", ",'FilterExpression':'v = :v'"), "1 4");
  EXPECT_EQ(found("p = :a", ",'FilterExpression':'v = :v','Limit':1"), " ...");
  const std::string counted = ask(
      "Query",
      "{'TableName':'abc','KeyConditionExpression':'p = :a','FilterExpression':'v = :v','Select':"
      "'COUNT','ExpressionAttributeValues':{':a':{'S':'a'},':v':{'N':'1'}}}");
  EXPECT_EQ(counted, "{'Count':2,'ScannedCount':7}");
}

TEST_F(QueryTest, LegacyConditionsMeanTheSame) {
  fill(7);
  const std::string answer = ask(
      "Query",
      "{'TableName':'abc','KeyConditions':{'p':{'ComparisonOperator':'EQ','AttributeValueList':["
      "{'S':'a'}]},'s':{'ComparisonOperator':'GT','AttributeValueList':[{'N':'1'}]}},"
      "'QueryFilter':{'v':{'ComparisonOperator':'NE','AttributeValueList':[{'N':'0'}]}}}");
  EXPECT_EQ(sort_keys(answer), "2 4 5");
}

TEST_F(QueryTest, WhatIsNoKeyConditionIsRefused) {
  fill(1);
  EXPECT_EQ(found("s = :x AND v = :a"),
            "ValidationException: Query condition missed key schema element: p");
  EXPECT_EQ(found("p > :a"), "ValidationException: Query key condition not supported");
  for (const auto& [condition, barred] :
       {std::pair("p = :a OR s = :x", "OR"), std::pair("p = :a AND s <> :x", "<>"),
        std::pair("p = :a AND NOT s = :x", "NOT"), std::pair("p = :a AND s IN (:x)", "IN"),
        std::pair("p = :a AND contains(s, :x)", "contains")}) {
    EXPECT_EQ(found(condition),
              "ValidationException: Invalid KeyConditionExpression: Invalid operator used in "
              "KeyConditionExpression: " +
                  std::string(barred));
  }
  EXPECT_EQ(found("p = :a AND s = :a"),
            "ValidationException: One or more parameter values were invalid: Condition parameter "
            "type does not match schema type");
  EXPECT_EQ(found("p = :a", ",'ExclusiveStartKey':{'p':{'S':'b'},'s':{'N':'1'}}"),
            "ValidationException: The provided starting key is outside query boundaries based on "
            "provided conditions");
  EXPECT_EQ(found("p = :a", ",'ExclusiveStartKey':{'p':{'S':'a'}}"),
            "ValidationException: The provided starting key is invalid");
  EXPECT_EQ(found("p = :a", ",'FilterExpression':'s = :v'"),
            "ValidationException: Filter Expression can only contain non-primary key attributes: "
            "Primary key attribute: s");
}

TEST_F(QueryTest, APageEndsAtOneMegabyte) {
  create_sorted("abc", "N");
  const std::string text(300'000, 'x');
  for (int i = 0; i < 6; ++i) {
    put("abc", "'p':{'S':'a'},'s':{'N':'" + std::to_string(i) + "'},'v':{'S':'" + text + "'}");
  }
  EXPECT_EQ(found("p = :a"), "0 1 2 3 ...");
  EXPECT_EQ(found("p = :a", ",'ExclusiveStartKey':{'p':{'S':'a'},'s':{'N':'3'}}"), "4 5");
  EXPECT_EQ(found("p = :a", ",'ScanIndexForward':false"), "5 4 3 2 ...");
}

TEST_F(QueryTest, AScanFindsEverythingOnceHoweverItIsCut) {
  create_simple("abc");
  std::set<std::string> all;
  for (int i = 0; i < 40; ++i) {
    const std::string item = "{'p':{'S':'k" + std::to_string(i) + "'}}";
    put("abc", item.substr(1, item.size() - 2));
    all.insert(item);
  }
  const auto scan_all = [&](const std::string& more) {
    std::set<std::string> found;
    std::string start;
    while (true) {
      const std::string answer = ask("Scan", "{'TableName':'abc','Limit':7" + more + start + "}");
      const std::size_t items = answer.find("'Items':[");
      for (std::size_t at = answer.find("{'p'", items); at != std::string::npos;
           at = answer.find("{'p'", at + 1)) {
        const bool is_new = found.insert(answer.substr(at, answer.find("}}", at) + 2 - at)).second;
        EXPECT_TRUE(is_new) << answer;
      }
      const std::size_t last = answer.find("'LastEvaluatedKey':");
      if (last == std::string::npos) return found;
      start = ",'ExclusiveStartKey':" +
              answer.substr(last + 19, answer.find("}}", last) + 2 - last - 19);
    }
  };
  EXPECT_EQ(scan_all(""), all);
  for (const int total : {1, 3, 8, 50}) {
    std::set<std::string> found;
    for (int segment = 0; segment < total; ++segment) {
      const auto part = scan_all(",'Segment':" + std::to_string(segment) +
                                 ",'TotalSegments':" + std::to_string(total));
      for (const std::string& item : part) EXPECT_TRUE(found.insert(item).second);
    }
    EXPECT_EQ(found, all) << total;
  }
}

}  // namespace
}  // namespace keelson::api::dynamodb
