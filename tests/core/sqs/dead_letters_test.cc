// Dead-letter queues, and the tasks that move their messages back.
#include <gmock/gmock.h>

#include "core/kv/spread.h"
#include "core/sqs/jobs/janitor.h"
#include "tests/core/sqs/sqs_fixture.h"

namespace keelson::api::sqs {
namespace {

using namespace std::chrono_literals;
using Bodies = std::vector<std::string>;

class SqsDeadLettersTest : public SqsFixture {
 protected:
  static constexpr const char* kArn = "arn:aws:sqs:us-east-1:000000000000:";

  void create_pair(const std::string& end = "") {
    create("dead" + end);
    create("jobs" + end, std::string(end != ".fifo" ? "" : "'ContentBasedDeduplication':'true',") +
                             "'VisibilityTimeout':'1','RedrivePolicy':'{\\'deadLetterTargetArn\\':"
                             "\\'" +
                             kArn + "dead" + end + "\\',\\'maxReceiveCount\\':\\'2\\'}'");
  }
  void wear_out(const std::string& queue) {
    for (int i = 0; i < 2; ++i) {
      EXPECT_NE(receive(queue, ",'MaxNumberOfMessages':10"), "{}");
      advance(1100ms);
    }
  }

  // Starts a task that moves `count` messages from "dead<end>" to "jobs<end>".
  std::string redrive(const std::string& end, int count, const std::string& more = "") {
    create_pair(end);
    for (int i = 0; i < count; ++i) post("dead" + end, "a");
    advance(10ms);
    return value_of(ask("StartMessageMoveTask", source_of(end) + ",'DestinationArn':'" + kArn +
                                                    "jobs" + end + "'" + more + "}"),
                    "TaskHandle");
  }
  static std::string source_of(const std::string& end) {
    return "{'SourceArn':'" + std::string(kArn) + "dead" + end + "'";
  }
  std::string task_of(const std::string& end) {
    return ask("ListMessageMoveTasks", source_of(end) + "}");
  }
  void take_down(const std::string& queue) {
    store_.refuses = [queue](const kv::Batch& batch) {
      return std::ranges::any_of(batch.mutations, [&](const kv::Mutation& mutation) {
        return mutation.key.starts_with(kv::spread(queue));
      });
    };
  }
  bool has_rows_of(const std::string& queue) const {
    return std::ranges::any_of(
        store_.values, [&](const auto& row) { return row.first.starts_with(kv::spread(queue)); });
  }

  FakeLeadership leadership_;
  Janitor janitor_{adapter_.context(), leadership_};
};

TEST_F(SqsDeadLettersTest, TheReceiveThatWouldBeOneTooManyMovesTheMessage) {
  create_pair();
  const std::string sent = post("jobs", "bad");
  wear_out("jobs");
  EXPECT_EQ(receive("jobs"), "{}");
  const std::string dead = receive("dead", ",'AttributeNames':['All']");
  EXPECT_EQ(value_of(dead, "MessageId"), value_of(sent, "MessageId"));
  EXPECT_EQ(value_of(dead, "ApproximateReceiveCount"), "3");
  EXPECT_EQ(value_of(dead, "SentTimestamp"), std::to_string(kNowMs));
  EXPECT_EQ(value_of(dead, "DeadLetterQueueSourceArn"), std::string(kArn) + "jobs");
  EXPECT_EQ(ask("ListDeadLetterSourceQueues", "{'QueueUrl':'dead'}"),
            "{'queueUrls':['http://localhost/000000000000/jobs']}");
}

TEST_F(SqsDeadLettersTest, ADeadLetterFreesItsGroup) {
  create_pair(".fifo");
  post("jobs.fifo", "bad", ",'MessageGroupId':'g'");
  EXPECT_EQ(bodies("jobs.fifo"), Bodies{"bad"});
  post("jobs.fifo", "good", ",'MessageGroupId':'g'");
  advance(1100ms);
  EXPECT_EQ(values_of(receive("jobs.fifo"), "Body"), Bodies{"bad"});
  advance(1100ms);
  EXPECT_EQ(bodies("jobs.fifo"), Bodies{"good"});
  const std::string dead = receive("dead.fifo", ",'AttributeNames':['All']");
  EXPECT_EQ(value_of(dead, "Body"), "bad");
  EXPECT_EQ(value_of(dead, "MessageDeduplicationId"), value_of(dead, "MessageId"));
}

TEST_F(SqsDeadLettersTest, WithoutTheQueueForThemDeadLettersStay) {
  create_pair();
  post("jobs", "bad");
  wear_out("jobs");
  ask("DeleteQueue", "{'QueueUrl':'dead'}");
  EXPECT_EQ(bodies("jobs"), Bodies{"bad"});
  create("dead");
  advance(1100ms);
  EXPECT_EQ(receive("jobs"), "{}");
  advance(10ms);
  EXPECT_EQ(bodies("dead"), Bodies{"bad"});
}

TEST_F(SqsDeadLettersTest, ATaskDoesNotBringExpiredMessagesBack) {
  create("dead", "'MessageRetentionPeriod':'60'");
  post("dead", "old");
  advance(61s);
  redrive("", 1);
  EXPECT_TRUE(on_fiber([&] { return janitor_.work_off(); }));
  advance(10ms);
  EXPECT_EQ(bodies("jobs"), Bodies{"a"});
}

TEST_F(SqsDeadLettersTest, ATaskMovesAnEarlierMessageAlsoIfItBeginsAtANodeThatLags) {
  create_pair();
  const kv::Timestamp before = store_.now();
  advance(1s);
  post("dead", "a");
  store_.lagging_time = before;
  const std::string task =
      ask("StartMessageMoveTask", source_of("") + ",'DestinationArn':'" + kArn + "jobs'}");
  ASSERT_NE(value_of(task, "TaskHandle"), "");
  store_.lagging_time.reset();
  advance(10ms);
  EXPECT_TRUE(on_fiber([&] { return janitor_.work_off(); }));
  advance(10ms);
  EXPECT_EQ(bodies("jobs"), Bodies{"a"});
}

TEST_F(SqsDeadLettersTest, ATaskNamesAMissingQueueAsItsReasonToFail) {
  const std::string source = "{'SourceArn':'" + std::string(kArn) + "dead'";
  const std::pair<std::string, std::string> table[] = {
      {",'DestinationArn':'" + std::string(kArn) + "other'", "other"}, {"", "jobs"}};
  for (const auto& [destination, deleted] : table) {
    create_pair();
    create("other");
    post("jobs", "bad");
    wear_out("jobs");
    receive("jobs");
    advance(1s);
    ask("StartMessageMoveTask", source + destination + "}");
    ask("DeleteQueue", "{'QueueUrl':'" + deleted + "'}");
    EXPECT_TRUE(on_fiber([&] { return janitor_.work_off(); }));
    EXPECT_EQ(value_of(ask("ListMessageMoveTasks", source + "}"), "FailureReason"),
              "AWS.SimpleQueueService.NonExistentQueue");
  }
}

TEST_F(SqsDeadLettersTest, ATaskMovesThemBackToTheirSources) {
  create_pair();
  for (int i = 0; i < 12; ++i) post("jobs", "bad");
  for (int i = 0; i < 2; ++i) {
    while (receive("jobs", ",'MaxNumberOfMessages':10") != "{}") {
    }
    advance(1100ms);
  }
  EXPECT_EQ(receive("jobs"), "{}");
  const std::string source = std::string("'SourceArn':'") + kArn + "dead'";
  EXPECT_EQ(
      ask("StartMessageMoveTask", "{'SourceArn':'" + std::string(kArn) + "jobs'}").substr(0, 31),
      "InvalidParameterValueException:");
  const std::string started = ask("StartMessageMoveTask", "{" + source + "}");
  EXPECT_NE(value_of(started, "TaskHandle"), "") << started;
  EXPECT_EQ(ask("StartMessageMoveTask", "{" + source + "}").substr(0, 21), "UnsupportedOperation:");
  EXPECT_TRUE(on_fiber([&] { return janitor_.work_off().has_value(); }));
  const std::string listed = ask("ListMessageMoveTasks", "{" + source + "}");
  EXPECT_EQ(value_of(listed, "Status"), "COMPLETED");
  EXPECT_NE(listed.find("'ApproximateNumberOfMessagesMoved':12"), std::string::npos) << listed;
  EXPECT_EQ(receive("dead"), "{}");
  const std::string back = receive("jobs", ",'AttributeNames':['All']");
  EXPECT_EQ(value_of(back, "ApproximateReceiveCount"), "1");
}

TEST_F(SqsDeadLettersTest, ATaskCanBeCancelled) {
  create_pair();
  post("dead", "a");
  const std::string handle =
      value_of(ask("StartMessageMoveTask", std::string("{'SourceArn':'") + kArn +
                                               "dead','DestinationArn':'" + kArn + "jobs'}"),
               "TaskHandle");
  EXPECT_EQ(ask("CancelMessageMoveTask", "{'TaskHandle':'" + handle + "'}"),
            "{'ApproximateNumberOfMessagesMoved':0}");
  EXPECT_TRUE(on_fiber([&] { return janitor_.work_off().has_value(); }));
  EXPECT_EQ(bodies("dead"), Bodies{"a"});
  EXPECT_EQ(ask("CancelMessageMoveTask", "{'TaskHandle':'" + handle + "'}").substr(0, 26),
            "ResourceNotFoundException:");
}

TEST_F(SqsDeadLettersTest, ASlowTaskKeepsItsRateAndHoldsUpNoOtherJob) {
  janitor_.start();
  redrive("1", 100, ",'MaxNumberOfMessagesPerSecond':2");
  redrive("2", 100);
  create("gone");
  post("gone", "a");
  ask("DeleteQueue", "{'QueueUrl':'gone'}");
  advance(2500ms);
  EXPECT_THAT(task_of("1"), testing::HasSubstr("MessagesMoved':6,"));
  EXPECT_EQ(value_of(task_of("2"), "Status"), "COMPLETED");
  EXPECT_FALSE(has_rows_of("gone"));
}

TEST_F(SqsDeadLettersTest, ATaskThatIsCancelledDuringItsPauseMovesNoMore) {
  janitor_.start();
  const std::string handle = redrive("1", 5, ",'MaxNumberOfMessagesPerSecond':1");
  advance(500ms);
  ask("CancelMessageMoveTask", "{'TaskHandle':'" + handle + "'}");
  advance(2s);
  EXPECT_EQ(value_of(task_of("1"), "Status"), "CANCELLED");
  EXPECT_EQ(take_all("jobs1").size(), 1U);
}

TEST_F(SqsDeadLettersTest, AFailingTaskIsReportedAndHoldsUpNoOther) {
  redrive("1", 3);
  redrive("2", 3);
  take_down("jobs1");
  janitor_.start();
  advance(50s);
  EXPECT_EQ(value_of(task_of("2"), "Status"), "COMPLETED");
  EXPECT_THAT(janitor_.health().stalls(), testing::IsEmpty());
  advance(20s);
  EXPECT_THAT(janitor_.health().stalls(),
              testing::ElementsAre(testing::StartsWith("The redrive of the queue dead1 has")));
  store_.refuses = nullptr;
  advance(2s);
  EXPECT_EQ(value_of(task_of("1"), "Status"), "COMPLETED");
  EXPECT_THAT(janitor_.health().stalls(), testing::IsEmpty());
}

// --- the janitor ---

TEST_F(SqsDeadLettersTest, RemainsThatCannotBeRemovedAreReportedAndHoldUpNoOthers) {
  for (const std::string queue : {"a", "b", "c"}) {
    create(queue);
    post(queue, "x");
    ask("DeleteQueue", "{'QueueUrl':'" + queue + "'}");
  }
  take_down("b");
  janitor_.start();
  advance(70s);
  EXPECT_FALSE(has_rows_of("a") || has_rows_of("c"));
  EXPECT_THAT(janitor_.health().stalls(), testing::ElementsAre(testing::HasSubstr(": queue b: ")));
  store_.refuses = nullptr;
  advance(2s);
  EXPECT_FALSE(has_rows_of("b"));
}

TEST_F(SqsDeadLettersTest, AJanitorThatIsNeverWokenStillFindsItsWork) {
  store_.hears = false;
  store_.set_write_listener(nullptr);
  janitor_.start();
  advance(2min);
  redrive("1", 3);
  advance(12s);
  EXPECT_EQ(value_of(task_of("1"), "Status"), "COMPLETED");
}

TEST_F(SqsDeadLettersTest, WhatADeletedAndAPurgedQueueLeftIsRemoved) {
  create("jobs");
  create("gone");
  for (int i = 0; i < 3; ++i) post("jobs", "a");
  for (int i = 0; i < 3; ++i) post("gone", "a");
  EXPECT_EQ(ask("PurgeQueue", "{'QueueUrl':'jobs'}"), "{}");
  EXPECT_EQ(ask("PurgeQueue", "{'QueueUrl':'jobs'}").substr(0, 21), "PurgeQueueInProgress:");
  EXPECT_EQ(ask("DeleteQueue", "{'QueueUrl':'gone'}"), "{}");
  EXPECT_EQ(receive("jobs"), "{}");
  EXPECT_TRUE(on_fiber([&] { return janitor_.work_off().has_value(); }));
  EXPECT_EQ(store_.values.size(), 3u);
  create("gone");
  EXPECT_EQ(receive("gone"), "{}");
}

TEST_F(SqsDeadLettersTest, MessagesExpire) {
  create("jobs", "'MessageRetentionPeriod':'60'");
  create("q.fifo", "'MessageRetentionPeriod':'60','ContentBasedDeduplication':'true'");
  post("jobs", "a");
  post("q.fifo", "a", ",'MessageGroupId':'g'");
  advance(61s);
  EXPECT_EQ(receive("jobs"), "{}");
  const std::string counts =
      ask("GetQueueAttributes", "{'QueueUrl':'q.fifo','AttributeNames':['All']}");
  EXPECT_EQ(value_of(counts, "ApproximateNumberOfMessages"), "0");
  advance(5min);
  EXPECT_TRUE(on_fiber([&] { return janitor_.sweep().has_value(); }));
  EXPECT_EQ(receive("q.fifo"), "{}");
  EXPECT_EQ(store_.values.size(), 6u);
}

TEST_F(SqsDeadLettersTest, AQueueServesWhileTheDoubtsOfTheDateCannotBeRead) {
  create("jobs", "'MessageRetentionPeriod':'60'");
  post("jobs", "a");
  advance(61s);
  store_.unreadable_key = date::doubts_key();
  EXPECT_NE(receive("jobs").find("ServiceUnavailable"), std::string::npos);
  advance(5s);
  EXPECT_EQ(bodies("jobs"), Bodies{"a"}) << "it may be younger than it seems";
  store_.unreadable_key.clear();
  advance(61s);
  EXPECT_EQ(receive("jobs"), "{}");
}

TEST_F(SqsDeadLettersTest, OperatorsSeeCountersAndTheAgeOfTheOldestMessage) {
  create("jobs");
  for (int i = 0; i < 3; ++i) post("jobs", "a");
  remove("jobs", value_of(receive("jobs"), "ReceiptHandle"));
  advance(40s);
  EXPECT_TRUE(on_fiber([&] { return janitor_.sweep().has_value(); }));
  const std::string shown = metrics_.render();
  for (const char* const line : {"keelson_sqs_messages_sent_total{queue=\"jobs\"} 3",
                                 "keelson_sqs_messages_received_total{queue=\"jobs\"} 1",
                                 "keelson_sqs_messages_deleted_total{queue=\"jobs\"} 1",
                                 "keelson_sqs_oldest_message_age_seconds{queue=\"jobs\"} 40"}) {
    EXPECT_NE(shown.find(line), std::string::npos) << shown;
  }
}

TEST_F(SqsDeadLettersTest, WithoutQueuesTheJanitorAsksNobody) {
  janitor_.start();
  advance(2min);
  const std::size_t reads = store_.reads;
  advance(1h);
  EXPECT_EQ(store_.reads, reads);
  janitor_.stop();
}

}  // namespace
}  // namespace keelson::api::sqs
