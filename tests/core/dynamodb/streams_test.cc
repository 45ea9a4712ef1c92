#include <gmock/gmock.h>

#include <boost/json.hpp>
#include <string>

#include "core/dynamodb/jobs/janitor.h"
#include "core/dynamodb/store/table_keys.h"
#include "tests/core/dynamodb/dynamodb_fixture.h"

namespace keelson::api::dynamodb {
namespace {

using std::chrono::hours;
using std::chrono::minutes;
using testing::HasSubstr;
using testing::StartsWith;

// A table "abc" with a stream. Its items share a partition key, so one shard has all their records.
class StreamsTest : public DynamoDbFixture {
 protected:
  using Json = boost::json::value;

  StreamsTest() { store_.version = kv::timestamp_of(kNowMs).value; }

  static std::string text(const Json& value) { return std::string(value.as_string()); }
  static std::string enabled(const std::string& view = "NEW_AND_OLD_IMAGES") {
    return "'StreamSpecification':{'StreamEnabled':true,'StreamViewType':'" + view + "'}";
  }
  static std::string item(const std::string& name, const std::string& more = "") {
    return "{'p':{'S':'k'},'s':{'S':'" + name + "'}" + more + "}";
  }
  // Returns "INSERT a,REMOVE b".
  static std::string events_in(const Json& page) {
    std::string all;
    for (const Json& record : page.at("Records").as_array()) {
      all += (all.empty() ? "" : ",") + text(record.at("eventName")) + " " +
             text(record.at_pointer("/dynamodb/Keys/s/S"));
    }
    return all;
  }
  static std::string number_in(const Json& page, std::size_t index) {
    return text(page.at("Records").at(index).at_pointer("/dynamodb/SequenceNumber"));
  }

  // Sends a request that must succeed.
  Json call(const std::string& operation, const std::string& members, HttpHeaders headers = {}) {
    const HttpResponse response = send(operation, "{" + members + "}", std::move(headers));
    EXPECT_EQ(response.status, 200) << response.body;
    return boost::json::parse(response.body);
  }

  void create_streamed(const std::string& view = "NEW_AND_OLD_IMAGES") {
    create("abc", "S", "]," + enabled(view));
    follow_latest_stream();
  }
  void follow_latest_stream() {
    arn_ = text(call("DescribeTable", "'TableName':'abc'").at_pointer("/Table/LatestStreamArn"));
    table_ = *Table::decode(store_.values.at(table_record_key("abc")).value, 0);
    const RowSpace rows{table_};
    partition_ = rows.partition_of(rows.place_of(AttributeValue::string("k")));
    shard_ = text(describe().at("Shards").at(partition_).at("ShardId"));
  }
  void disable() {
    call("UpdateTable", "'TableName':'abc','StreamSpecification':{'StreamEnabled':false}");
  }
  void put(const std::string& name, const std::string& more = "") {
    call("PutItem", "'TableName':'abc','Item':" + item(name, more));
  }

  Json describe(const std::string& more = "") {
    return call("DescribeStream", "'StreamArn':'" + arn_ + "'" + more).at("StreamDescription");
  }
  std::string position(const std::string& type, const std::string& number = "") const {
    return "'StreamArn':'" + arn_ + "','ShardId':'" + shard_ + "','ShardIteratorType':'" + type +
           (number.empty() ? "'" : "','SequenceNumber':'" + number + "'");
  }
  std::string iterator(const std::string& type = "TRIM_HORIZON", const std::string& number = "") {
    return text(call("GetShardIterator", position(type, number)).at("ShardIterator"));
  }
  Json page(const std::string& from, const std::string& more = "") {
    return call("GetRecords", "'ShardIterator':'" + from + "'" + more);
  }
  Json next(const Json& previous) { return page(text(previous.at("NextShardIterator"))); }
  std::string events() { return events_in(page(iterator())); }

  void advance_log(Duration span) { store_.version = (kv::Timestamp(store_.version) + span).value; }
  void tidy() {
    EXPECT_TRUE(on_fiber([&] { return janitor_.work_off(); }));
    EXPECT_TRUE(on_fiber([&] { return janitor_.tend_streams(); }));
  }

  FakeLeadership leadership_;
  Janitor janitor_{adapter_.context(), leadership_};
  Table table_;
  std::uint32_t partition_ = 0;
  std::string arn_;
  std::string shard_;
};

TEST_F(StreamsTest, ARecordHasAllMembersAndIsTheSameAtEachReading) {
  create_streamed();
  put("a", ",'v':{'S':'old'}");
  put("a", ",'v':{'S':'new'}");
  const std::string number = "100" + std::to_string(store_.version) + "0000";
  const Json records = page(iterator()).at("Records");
  const std::string id = text(records.at(1).at("eventID"));
  EXPECT_THAT(id, testing::MatchesRegex("[0-9a-f]{32}"));
  EXPECT_NE(id, text(records.at(0).at("eventID")));
  EXPECT_EQ(records.at(1),
            boost::json::parse(
                quoted("{'eventID':'" + id + "','eventName':'MODIFY','eventVersion':'1.1'," +
                       "'eventSource':'aws:dynamodb','awsRegion':'us-east-1','dynamodb':{" +
                       "'ApproximateCreationDateTime':1700000000,'Keys':" + item("a") +
                       ",'OldImage':" + item("a", ",'v':{'S':'old'}") +
                       ",'NewImage':" + item("a", ",'v':{'S':'new'}") + ",'SequenceNumber':'" +
                       number + "','SizeBytes':20,'StreamViewType':'NEW_AND_OLD_IMAGES'}}")));
  EXPECT_EQ(page(iterator()).at("Records"), records);
}

TEST_F(StreamsTest, TheViewTypeSelectsTheImages) {
  for (const auto& [view, expected] : {std::pair{"KEYS_ONLY", "---"},
                                       {"NEW_IMAGE", "N-N--"},
                                       {"OLD_IMAGE", "-O-O-"},
                                       {"NEW_AND_OLD_IMAGES", "N-ON-O-"}}) {
    create_streamed(view);
    put("a");
    put("a", ",'v':{'N':'1'}");
    call("DeleteItem", "'TableName':'abc','Key':" + item("a"));
    const Json all = page(iterator());
    EXPECT_EQ(events_in(all), "INSERT a,MODIFY a,REMOVE a") << view;
    std::string images;
    for (const Json& record : all.at("Records").as_array()) {
      if (record.at("dynamodb").as_object().contains("OldImage")) images += 'O';
      if (record.at("dynamodb").as_object().contains("NewImage")) images += 'N';
      images += '-';
    }
    EXPECT_EQ(images, expected) << view;
    call("DeleteTable", "'TableName':'abc'");
  }
}

TEST_F(StreamsTest, OnlyChangesLeaveRecordsAndEachItemHasItsOwn) {
  create_streamed();
  const std::string table = "'TableName':'abc',";
  const std::string set =
      ",'UpdateExpression':'SET v = :v','ExpressionAttributeValues':{':v':{'N':'1'}}";
  const std::string exists = ",'ConditionExpression':'attribute_exists(p)'";
  const std::string cases[][3] = {
      {"PutItem", table + "'Item':" + item("a", ",'v':{'NS':['1','2']}"), "INSERT a"},
      {"PutItem", table + "'Item':" + item("a", ",'v':{'NS':['2.0','1']}"), ""},
      {"PutItem", table + "'Item':" + item("z") + exists, ""},
      {"UpdateItem", table + "'Key':" + item("b") + set, "INSERT b"},
      {"UpdateItem", table + "'Key':" + item("b") + set, ""},
      {"DeleteItem", table + "'Key':" + item("z"), ""},
      {"BatchWriteItem",
       "'RequestItems':{'abc':[{'PutRequest':{'Item':" + item("c") +
           "}},{'DeleteRequest':{'Key':" + item("b") + "}}]}",
       "INSERT c,REMOVE b"},
      {"TransactWriteItems",
       "'TransactItems':[{'Put':{" + table + "'Item':" + item("d") + "}},{'ConditionCheck':{" +
           table + "'Key':" + item("c") + exists + "}},{'Update':{" + table + "'Key':" + item("a") +
           set + "}}]",
       "INSERT d,MODIFY a"},
      {"ExecuteStatement",
       "'Statement':'DELETE FROM abc WHERE p = ? AND s = ?','Parameters':[{'S':'k'},{'S':'d'}]",
       "REMOVE d"},
  };
  for (const auto& [operation, members, expected] : cases) {
    const std::string latest = iterator("LATEST");
    send(operation, "{" + members + "}");
    EXPECT_EQ(events_in(page(latest)), expected) << members;
  }
}

TEST_F(StreamsTest, ARepeatedRequestLeavesNoRecord) {
  create_streamed();
  const std::string first = "'TableName':'abc','Item':" + item("a");
  call("PutItem", first, {{"amz-sdk-invocation-id", "1"}});
  put("a", ",'v':{'N':'1'}");
  call("PutItem", first, {{"amz-sdk-invocation-id", "1"}});
  EXPECT_EQ(events(), "INSERT a,MODIFY a");
}

TEST_F(StreamsTest, ExpiryIsARemovalByTheService) {
  create_streamed();
  call("UpdateTimeToLive",
       "'TableName':'abc','TimeToLiveSpecification':{'AttributeName':'t','Enabled':true}");
  put("a", ",'t':{'N':'1699999999'}");
  EXPECT_TRUE(on_fiber([&] { return janitor_.sweep(); }));
  EXPECT_EQ(events(), "INSERT a,REMOVE a");
  EXPECT_EQ(boost::json::serialize(page(iterator()).at_pointer("/Records/1/userIdentity")),
            R"({"Type":"Service","PrincipalId":"dynamodb.amazonaws.com"})");
}

TEST_F(StreamsTest, ATableWithTheThroughputOfOnePartitionHasOneShard) {
  const std::tuple<int, int, std::size_t> table[] = {
      {5, 5, 1}, {1500, 500, 1}, {1501, 500, 8}, {1, 1000, 8}, {3000, 1, 8}};
  for (const auto& [reads, writes, shards] : table) {
    call("CreateTable",
         "'TableName':'abc','KeySchema':[{'AttributeName':'p','KeyType':'HASH'}],"
         "'AttributeDefinitions':[{'AttributeName':'p','AttributeType':'S'}],"
         "'ProvisionedThroughput':{'ReadCapacityUnits':" +
             std::to_string(reads) + ",'WriteCapacityUnits':" + std::to_string(writes) + "}");
    call("UpdateTable", "'TableName':'abc'," + enabled());
    follow_latest_stream();
    put("a");
    EXPECT_EQ(describe().at("Shards").as_array().size(), shards) << reads << " " << writes;
    EXPECT_EQ(page(iterator()).at("Records").as_array().size(), 1u);
    call("DeleteTable", "'TableName':'abc'");
  }
}

TEST_F(StreamsTest, AFreshStreamHasEightOpenShardsInOrder) {
  create_streamed();
  EXPECT_EQ(arn_,
            "arn:aws:dynamodb:us-east-1:000000000000:table/abc/stream/2023-11-14T22:13:20.000");
  const Json stream = describe();
  EXPECT_EQ(stream.at("StreamStatus"), "ENABLED");
  ASSERT_EQ(stream.at("Shards").as_array().size(), 8u);
  shard_.clear();
  for (const Json& shard : stream.at("Shards").as_array()) {
    EXPECT_LT(shard_, text(shard.at("ShardId")));
    shard_ = text(shard.at("ShardId"));
    EXPECT_THAT(shard_, testing::MatchesRegex("shardId-00000001700000000000-[0-9a-f]{8}"));
    const std::string first = text(shard.at_pointer("/SequenceNumberRange/StartingSequenceNumber"));
    EXPECT_EQ(events_in(next(page(iterator("AT_SEQUENCE_NUMBER", first)))), "");
  }
  const std::string fourth = text(describe(",'Limit':4").at("LastEvaluatedShardId"));
  const Json rest = describe(",'Limit':4,'ExclusiveStartShardId':'" + fourth + "'");
  EXPECT_EQ(rest.at("Shards").at(0), stream.at("Shards").at(4));
  EXPECT_FALSE(rest.as_object().contains("LastEvaluatedShardId"));
  const Json children =
      describe(",'ShardFilter':{'Type':'CHILD_SHARDS','ShardId':'" + fourth + "'}");
  EXPECT_TRUE(children.at("Shards").as_array().empty());
}

TEST_F(StreamsTest, IteratorsBeginWhereTheySay) {
  create_streamed();
  for (const char* const name : {"a", "b", "c"}) put(name);
  const std::string latest = iterator("LATEST");
  put("d");
  const Json two = page(iterator(), ",'Limit':2");
  const std::string b = number_in(two, 1);
  EXPECT_EQ(events_in(next(two)), "INSERT c,INSERT d");
  EXPECT_EQ(events_in(page(iterator("AT_SEQUENCE_NUMBER", b))), "INSERT b,INSERT c,INSERT d");
  EXPECT_EQ(events_in(page(iterator("AFTER_SEQUENCE_NUMBER", b))), "INSERT c,INSERT d");
  EXPECT_EQ(events_in(page(latest)), "INSERT d");
}

TEST_F(StreamsTest, APageEndsAtOneMegabyte) {
  create_streamed();
  for (const char c : {'x', 'y'}) put("a", ",'v':{'S':'" + std::string(400'000, c) + "'}");
  put("b");
  const Json first = page(iterator());
  EXPECT_EQ(events_in(first), "INSERT a");
  EXPECT_EQ(events_in(next(first)), "MODIFY a,INSERT b");
}

TEST_F(StreamsTest, AnIdleReaderThatKeepsAskingNeverExpires) {
  create_streamed();
  put("a");
  const std::string first = iterator();
  Json last = page(first);
  for (int i = 0; i < 120; ++i) {
    advance_log(minutes(14));
    tidy();
    last = next(last);
  }
  put("b");
  EXPECT_EQ(events_in(next(last)), "INSERT b");
  EXPECT_THAT(ask("GetRecords", "{'ShardIterator':'" + first + "'}"),
              StartsWith("ExpiredIteratorException"));
}

TEST_F(StreamsTest, OnlyAReaderThatMissedARecordIsToldOfTrimming) {
  create_streamed();
  put("a");
  put("b");
  const Json old = page(iterator());
  clock_.advance_to(clock_.now() + hours(100));  // A node's clock trims nothing.
  advance_log(hours(24) - minutes(1));
  put("c");
  tidy();
  const std::string horizon = iterator();
  const std::string behind = iterator("AFTER_SEQUENCE_NUMBER", number_in(old, 0));
  advance_log(minutes(2));
  tidy();
  EXPECT_EQ(events_in(page(horizon)), "INSERT c");
  EXPECT_EQ(events_in(page(iterator("AFTER_SEQUENCE_NUMBER", number_in(old, 1)))), "INSERT c");
  const auto is_trimmed = StartsWith("TrimmedDataAccessException");
  EXPECT_THAT(ask("GetRecords", "{'ShardIterator':'" + behind + "'}"), is_trimmed);
  EXPECT_THAT(
      ask("GetShardIterator", "{" + position("AT_SEQUENCE_NUMBER", number_in(old, 1)) + "}"),
      is_trimmed);
}

TEST_F(StreamsTest, ADisabledStreamStaysReadableAndEnablingBeginsAnother) {
  create_streamed();
  put("a");
  disable();
  put("b");
  const Json table = call("DescribeTable", "'TableName':'abc'").at("Table");
  EXPECT_EQ(text(table.at("LatestStreamArn")), arn_);
  EXPECT_FALSE(table.as_object().contains("StreamSpecification"));
  call("UpdateTable", "'TableName':'abc'," + enabled("KEYS_ONLY"));
  put("c");
  const Json all = page(iterator());
  EXPECT_EQ(events_in(all), "INSERT a");
  EXPECT_EQ(boost::json::serialize(next(all)), R"({"Records":[]})");
  EXPECT_EQ(describe().at("StreamStatus"), "DISABLED");
  EXPECT_GT(text(describe().at_pointer("/Shards/0/SequenceNumberRange/EndingSequenceNumber")),
            number_in(all, 0));
  EXPECT_EQ(text(call("ListStreams", "'Limit':1").at("LastEvaluatedStreamArn")), arn_);
  const Json rest =
      call("ListStreams", "'TableName':'abc','ExclusiveStartStreamArn':'" + arn_ + "'");
  follow_latest_stream();
  EXPECT_EQ(text(rest.at_pointer("/Streams/0/StreamArn")), arn_);
  EXPECT_EQ(events(), "INSERT c");
}

TEST_F(StreamsTest, AStreamOutlivesItsTableByADayAndThenLeavesNoRow) {
  create_streamed();
  put("a");
  call("DeleteTable", "'TableName':'abc'");
  advance_log(hours(23));
  tidy();
  EXPECT_EQ(text(call("ListStreams", "'TableName':'abc'").at_pointer("/Streams/0/StreamArn")),
            arn_);
  EXPECT_EQ(events(), "INSERT a");
  advance_log(hours(2));
  tidy();
  EXPECT_EQ(store_.values.size(), 0u);
}

TEST_F(StreamsTest, BadRequestsAreRefusedWithTheirCause) {
  create_streamed();
  create_simple("plain");
  const std::string plain = "'TableName':'plain','StreamSpecification':";
  const std::string stream = "'StreamArn':'" + arn_ + "'";
  const std::string cases[][3] = {
      {"UpdateTable", "'TableName':'abc'," + enabled(),
       "ValidationException: Table already has an enabled stream: TableName: abc"},
      {"UpdateTable", plain + "{'StreamEnabled':false}",
       "ValidationException: Table has no stream to disable: TableName: plain"},
      {"UpdateTable", plain + "{'StreamEnabled':true}", "StreamViewType is required"},
      {"UpdateTable", plain + "{'StreamViewType':'KEYS_ONLY'}", "streamEnabled"},
      {"UpdateTable", "'TableName':'plain'," + enabled("ALL"), "enum value set"},
      {"ListStreams", "'Limit':101", "between 1 and 100"},
      {"ListStreams", "'TableName':'none'", "ResourceNotFoundException"},
      {"DescribeStream", "", "must not be null"},
      {"DescribeStream", "'StreamArn':'" + std::string(40, 'x') + "'", "Invalid StreamArn"},
      {"DescribeStream", "'StreamArn':'" + arn_ + "1'", "ResourceNotFoundException"},
      {"DescribeStream", "'StreamArn':'arn:aws:dynamodb:r:0:table/stream/stream/1'",
       "ResourceNotFoundException"},
      {"DescribeStream", stream + ",'ShardFilter':{'Type':'ALL'}", "CHILD_SHARDS"},
      {"GetShardIterator", stream + ",'ShardIteratorType':'LATEST','ShardId':'" + shard_ + "0'",
       "ResourceNotFoundException"},
      {"GetShardIterator", position("OLDEST"), "enum value set"},
      {"GetShardIterator", position("AT_SEQUENCE_NUMBER"), "SequenceNumber is required"},
      {"GetShardIterator", position("LATEST", std::string(25, '1')), "must not be given"},
      {"GetShardIterator", position("AT_SEQUENCE_NUMBER", std::string(25, '1')),
       "not in the range"},
      {"GetShardIterator", position("AT_SEQUENCE_NUMBER", std::string(25, 'x')),
       "Invalid Sequence"},
      {"GetRecords", "'ShardIterator':'|||'", "Invalid ShardIterator"},
      {"GetRecords", "'ShardIterator':'" + iterator() + "x'", "Invalid ShardIterator"},
      {"GetRecords", "'ShardIterator':'" + iterator() + "','Limit':1001", "between 1 and 1000"},
  };
  for (const auto& [operation, members, cause] : cases) {
    EXPECT_THAT(ask(operation, "{" + members + "}"), HasSubstr(cause)) << members;
  }
}

TEST_F(StreamsTest, ANodeThatCachedTheTableWithoutItsStreamWritesRecords) {
  create_sorted("abc");
  int reads = 0;
  put("a");
  store_.before_get = [&] { ++reads; };
  put("b");
  store_.before_get = {};
  EXPECT_EQ(reads, 0) << "a put without a stream reads nothing";
  DynamoDbAdapter other(clock_, scheduler_, chance_, store_, nullptr, {});
  send_to(other, request_for("UpdateTable", "{'TableName':'abc'," + enabled() + "}"));
  put("c");
  follow_latest_stream();
  EXPECT_EQ(events(), "INSERT c");
}

}  // namespace
}  // namespace keelson::api::dynamodb
