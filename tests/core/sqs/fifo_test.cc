// FIFO queues.
#include "tests/core/sqs/sqs_fixture.h"

namespace keelson::api::sqs {
namespace {

using namespace std::chrono_literals;
using Bodies = std::vector<std::string>;

class SqsFifoTest : public SqsFixture {
 protected:
  void SetUp() override { create("q.fifo", "'ContentBasedDeduplication':'true'"); }

  std::string to_group(const std::string& group, const std::string& body,
                       const std::string& more = "") {
    return post("q.fifo", body, ",'MessageGroupId':'" + group + "'" + more);
  }
  void remove_all(const std::string& received) {
    for (const std::string& handle : values_of(received, "ReceiptHandle")) {
      EXPECT_EQ(remove("q.fifo", handle), "{}");
    }
  }
};

TEST_F(SqsFifoTest, AReceiptHasExpiredAlsoAtANodeWhoseTimeIsBehindTheReceive) {
  to_group("g", "1");
  const kv::Timestamp before = store_.now();
  advance(1s);
  const std::string handle = value_of(receive("q.fifo", ",'VisibilityTimeout':0"), "ReceiptHandle");
  store_.lagging_time = before;
  EXPECT_TRUE(remove("q.fifo", handle).ends_with("The receipt handle has expired."));
  store_.lagging_time.reset();
  EXPECT_EQ(bodies("q.fifo"), Bodies{"1"});
}

TEST_F(SqsFifoTest, AGroupComesInOrderAndOnePartAtATime) {
  for (const char* const body : {"1", "2", "3", "4"}) to_group("g", body);
  const std::string first = receive("q.fifo", ",'MaxNumberOfMessages':2");
  EXPECT_EQ(values_of(first, "Body"), (Bodies{"1", "2"}));
  EXPECT_EQ(bodies("q.fifo"), Bodies{}) << "The group is in flight.";
  remove_all(first);
  EXPECT_EQ(bodies("q.fifo"), (Bodies{"3", "4"}));
}

TEST_F(SqsFifoTest, WhatIsNotDeletedComesAgainBeforeTheRest) {
  for (const char* const body : {"1", "2", "3"}) to_group("g", body);
  const std::string first = receive("q.fifo", ",'MaxNumberOfMessages':2");
  const auto handles = values_of(first, "ReceiptHandle");
  EXPECT_EQ(remove("q.fifo", handles[0]), "{}");
  EXPECT_EQ(bodies("q.fifo"), Bodies{});
  advance(31s);
  EXPECT_EQ(remove("q.fifo", handles[1]).substr(0, 31), "InvalidParameterValueException:");
  EXPECT_EQ(bodies("q.fifo"), (Bodies{"2", "3"}));
}

TEST_F(SqsFifoTest, GroupsDoNotWaitForEachOther) {
  to_group("a", "a1");
  to_group("b", "b1");
  to_group("a", "a2");
  const std::string first = receive("q.fifo");
  const std::string second = receive("q.fifo");
  EXPECT_EQ((std::set<std::string>{value_of(first, "Body"), value_of(second, "Body")}),
            (std::set<std::string>{"a1", "b1"}));
  EXPECT_EQ(receive("q.fifo"), "{}");
}

TEST_F(SqsFifoTest, SendsToDifferentGroupsHaveNoKeyInCommon) {
  std::map<Bytes, int> written;
  std::map<Bytes, kv::VersionedValue> before = store_.values;
  for (const char* const group : {"a", "b", "c"}) {
    to_group(group, group);
    for (const auto& [key, value] : store_.values) {
      const auto old = before.find(key);
      if (old == before.end() || old->second.version != value.version) ++written[key];
    }
    before = store_.values;
  }
  for (const auto& [key, times] : written) EXPECT_EQ(times, 1);
}

TEST_F(SqsFifoTest, ADuplicateIsAnsweredWithTheFirstMessageForFiveMinutes) {
  const std::string first = to_group("g", "a");
  EXPECT_EQ(to_group("g", "a"), first);
  EXPECT_EQ(to_group("g", "a", ",'MessageDeduplicationId':'other'").substr(0, 12),
            first.substr(0, 12));
  remove_all(receive("q.fifo", ",'MaxNumberOfMessages':10"));
  advance(299s);
  EXPECT_EQ(to_group("g", "a"), first) << "Also after deletion.";
  EXPECT_EQ(bodies("q.fifo"), Bodies{});
  advance(2s);
  EXPECT_NE(to_group("g", "a"), first);
  EXPECT_EQ(bodies("q.fifo"), Bodies{"a"});
}

TEST_F(SqsFifoTest, DeduplicationCanBeEachGroupsOwn) {
  create("h.fifo", "'DeduplicationScope':'messageGroup','FifoThroughputLimit':'perMessageGroupId'");
  for (const char* const group : {"a", "b", "a"}) {
    post("h.fifo", "x",
         std::string(",'MessageGroupId':'") + group + "','MessageDeduplicationId':'1'");
  }
  EXPECT_EQ(bodies("h.fifo"), (Bodies{"x", "x"}));
}

TEST_F(SqsFifoTest, ABatchIsInOrderAndKnowsItsOwnDuplicates) {
  const std::string sent = ask("SendMessageBatch",
                               "{'QueueUrl':'q.fifo','Entries':["
                               "{'Id':'1','MessageBody':'a','MessageGroupId':'g'},"
                               "{'Id':'2','MessageBody':'b','MessageGroupId':'g'},"
                               "{'Id':'3','MessageBody':'a','MessageGroupId':'g'}]}");
  const auto ids = values_of(sent, "MessageId");
  ASSERT_EQ(ids.size(), 3u);
  EXPECT_EQ(ids[0], ids[2]);
  const auto numbers = values_of(sent, "SequenceNumber");
  EXPECT_LT(numbers[0], numbers[1]);
  EXPECT_EQ(numbers[0].size(), 20u);
  const std::string received =
      receive("q.fifo", ",'MaxNumberOfMessages':10,'AttributeNames':['SequenceNumber']");
  EXPECT_EQ(values_of(received, "Body"), (Bodies{"a", "b"}));
  EXPECT_EQ(values_of(received, "SequenceNumber"), (Bodies{numbers[0], numbers[1]}));
}

TEST_F(SqsFifoTest, ABatchWithARefusedEntryIsRefusedWhole) {
  create("r.fifo");
  const std::string good =
      "{'Id':'1','MessageBody':'a','MessageGroupId':'g','MessageDeduplicationId':'1'}";
  const struct {
    std::string entry, refusal;
  } kTable[] = {
      {"'MessageBody':'b','MessageDeduplicationId':'2'",
       "InvalidParameterValueException: The request must contain the parameter MessageGroupId."},
      {"'MessageBody':'b','MessageGroupId':'g'",
       "InvalidParameterValueException: The queue should either have ContentBasedDeduplication "
       "enabled or MessageDeduplicationId provided explicitly"},
      {"'MessageBody':'b','MessageGroupId':'g','MessageDeduplicationId':'2','DelaySeconds':2",
       "InvalidParameterValueException: Value 2 for parameter DelaySeconds is invalid. Reason: The "
       "request include parameter that is not valid for this queue type."},
  };
  for (const auto& row : kTable) {
    EXPECT_EQ(ask("SendMessageBatch",
                  "{'QueueUrl':'r.fifo','Entries':[" + good + ",{'Id':'2'," + row.entry + "}]}"),
              row.refusal);
  }
  EXPECT_EQ(bodies("r.fifo"), Bodies{});
}

TEST_F(SqsFifoTest, TheGroupWithTheOldestMessageComesFirst) {
  for (int i = 0; i < 100; ++i) {
    to_group("group-" + std::to_string(i), std::to_string(i));
    advance(1ms);
  }
  to_group("group-3", "3b");
  for (int i = 0; i < 100; ++i) {
    const std::string received = receive("q.fifo");
    EXPECT_EQ(value_of(received, "Body"), std::to_string(i));
    if (i == 3) remove_all(received);
  }
  EXPECT_EQ(bodies("q.fifo"), Bodies{"3b"});
}

TEST_F(SqsFifoTest, AGroupThatComesBackWaitsBehindTheOthers) {
  // The visibility timeout of the receive, and the one that the worker sets after it, or -1.
  const std::pair<int, int> ways_to_fail[] = {{30, 0}, {30, 1}, {0, -1}, {1, -1}};
  for (const auto& [timeout, changed] : ways_to_fail) {
    for (const int groups : {2, 50}) {
      ask("DeleteQueue", "{'QueueUrl':'q.fifo'}");
      create("q.fifo", "'ContentBasedDeduplication':'true'");
      to_group("broken", "broken");
      for (int i = 0; i < groups; ++i) to_group(std::to_string(i), std::to_string(i));
      const std::string first =
          receive("q.fifo", ",'VisibilityTimeout':" + std::to_string(timeout));
      EXPECT_EQ(value_of(first, "Body"), "broken");
      if (changed >= 0) hide("q.fifo", value_of(first, "ReceiptHandle"), changed);
      advance(1100ms);
      to_group("late", "late");
      for (int i = 0; i < groups; ++i) {
        EXPECT_EQ(value_of(receive("q.fifo"), "Body"), std::to_string(i)) << timeout << changed;
      }
      EXPECT_EQ(bodies("q.fifo"), (Bodies{"broken", "late"})) << timeout << changed;
    }
  }
}

TEST_F(SqsFifoTest, AnAttemptThatIsRepeatedHasTheSameMessages) {
  for (const char* const body : {"1", "2"}) to_group("g", body);
  const std::string attempt = ",'MaxNumberOfMessages':10,'ReceiveRequestAttemptId':'x'";
  const std::string first = receive("q.fifo", attempt);
  advance(20s);
  const std::string again = receive("q.fifo", attempt);
  EXPECT_EQ(again, first);
  advance(20s);
  EXPECT_EQ(bodies("q.fifo"), Bodies{}) << "They are hidden for another 30 seconds.";
  remove_all(again);
  EXPECT_EQ(receive("q.fifo", attempt), "{}");
}

TEST_F(SqsFifoTest, ALongPollIsWokenByADeletionOfTheOneBefore) {
  for (const char* const body : {"1", "2"}) to_group("g", body);
  const std::string first = receive("q.fifo");
  Pending& waiting = begin("ReceiveMessage", "{'QueueUrl':'q.fifo','WaitTimeSeconds':20}");
  advance(1s);
  EXPECT_FALSE(waiting.answer);
  remove_all(first);
  scheduler_.run_ready();
  ASSERT_TRUE(waiting.answer);
  EXPECT_EQ(value_of(*waiting.answer, "Body"), "2");
}

TEST_F(SqsFifoTest, TheDelayIsTheQueues) {
  create("slow.fifo", "'DelaySeconds':'5','ContentBasedDeduplication':'true'");
  EXPECT_EQ(post("slow.fifo", "a", ",'MessageGroupId':'g','DelaySeconds':3").substr(0, 31),
            "InvalidParameterValueException:");
  post("slow.fifo", "a", ",'MessageGroupId':'g','DelaySeconds':0");
  EXPECT_EQ(bodies("slow.fifo"), Bodies{});
  Pending& waiting = begin("ReceiveMessage", "{'QueueUrl':'slow.fifo','WaitTimeSeconds':20}");
  advance(4900ms);
  EXPECT_FALSE(waiting.answer);
  advance(200ms);
  ASSERT_TRUE(waiting.answer);
  EXPECT_EQ(value_of(*waiting.answer, "Body"), "a");
}

TEST_F(SqsFifoTest, WhatIsDeletedLeavesNothingBehindButItsId) {
  for (const char* const body : {"1", "2", "3"}) to_group("g", body);
  remove_all(receive("q.fifo", ",'MaxNumberOfMessages':10"));
  EXPECT_EQ(bodies("q.fifo"), Bodies{});
  EXPECT_EQ(store_.values.size(), 3u + 3u);
}

}  // namespace
}  // namespace keelson::api::sqs
