// Sending, receiving and deleting, on standard queues.
#include "core/sqs/store/delivery.h"
#include "tests/core/sqs/sqs_fixture.h"

namespace keelson::api::sqs {
namespace {

using namespace std::chrono_literals;
using Bodies = std::vector<std::string>;

class SqsMessagesTest : public SqsFixture {};

TEST_F(SqsMessagesTest, AMessageIsSentReceivedAndDeleted) {
  create("jobs");
  const std::string sent = post("jobs", "hello");
  EXPECT_EQ(value_of(sent, "MD5OfMessageBody"), "5d41402abc4b2a76b9719d911017c592");
  const std::string received = receive("jobs");
  EXPECT_EQ(value_of(received, "Body"), "hello");
  EXPECT_EQ(value_of(received, "MessageId"), value_of(sent, "MessageId"));
  EXPECT_EQ(value_of(received, "MD5OfBody"), "5d41402abc4b2a76b9719d911017c592");
  EXPECT_EQ(receive("jobs"), "{}");
  EXPECT_EQ(remove("jobs", value_of(received, "ReceiptHandle")), "{}");
  advance(1h);
  EXPECT_EQ(receive("jobs"), "{}");
  EXPECT_EQ(store_.values.size(), 3u) << "Only the record, its copy and the mark are left.";
}

TEST_F(SqsMessagesTest, AMessageComesBackWhenItsVisibilityIsOver) {
  create("jobs", "'VisibilityTimeout':'5'");
  post("jobs", "a");
  const std::string first = receive("jobs");
  advance(4900ms);
  EXPECT_EQ(receive("jobs"), "{}");
  advance(200ms);
  const std::string second = receive("jobs", ",'AttributeNames':['All']");
  EXPECT_EQ(value_of(second, "Body"), "a");
  EXPECT_EQ(value_of(second, "ApproximateReceiveCount"), "2");
  EXPECT_EQ(value_of(second, "SentTimestamp"), std::to_string(kNowMs));
  EXPECT_EQ(value_of(second, "ApproximateFirstReceiveTimestamp"), std::to_string(kNowMs));
  EXPECT_EQ(remove("jobs", value_of(first, "ReceiptHandle")), "{}") << "It has no effect.";
  EXPECT_EQ(receive("jobs"), "{}");
  advance(6s);
  EXPECT_EQ(bodies("jobs"), Bodies{"a"});
}

TEST_F(SqsMessagesTest, AnyReceiptOfAMessageChangesItsVisibilityAndTheLatestDeletesIt) {
  create("jobs");
  post("jobs", "a");
  std::vector<std::string> handles;
  for (int i = 0; i < 3; ++i) {
    handles.push_back(value_of(receive("jobs", ",'VisibilityTimeout':1"), "ReceiptHandle"));
    advance(1100ms);
  }
  const std::string latest = value_of(receive("jobs", ",'VisibilityTimeout':10"), "ReceiptHandle");
  EXPECT_EQ(hide("jobs", handles[0], 30), "{}");
  advance(11s);
  EXPECT_EQ(receive("jobs"), "{}");
  EXPECT_EQ(hide("jobs", handles[1], 0), "{}");
  const std::string again = value_of(receive("jobs"), "ReceiptHandle");
  EXPECT_EQ(remove("jobs", latest), "{}") << "It has no effect.";
  EXPECT_EQ(hide("jobs", handles[2], 0), "{}");
  EXPECT_EQ(remove("jobs", again), "{}");
  EXPECT_EQ(store_.values.size(), 3u) << "Only the record, its copy and the mark are left.";
  constexpr const char* kGone =
      " for parameter ReceiptHandle is invalid. Reason: Message does not exist or is not available "
      "for visibility timeout change.";
  for (const std::string& handle : {again, latest, handles[0]}) {
    EXPECT_EQ(hide("jobs", handle, 5), "InvalidParameterValueException: Value " + handle + kGone);
  }
}

TEST_F(SqsMessagesTest, TheMessagesOfABatchComeInItsOrder) {
  for (int i = 0; i < 20; ++i) {
    const std::string name = "q" + std::to_string(i);
    create(name);
    ask("SendMessageBatch", "{'QueueUrl':'" + name +
                                "','Entries':[{'Id':'1','MessageBody':'1'},{'Id':'2',"
                                "'MessageBody':'2','MessageGroupId':'g'},{'Id':'3','MessageBody':"
                                "'3'},{'Id':'4','MessageBody':'4','MessageGroupId':'f'}]}");
    EXPECT_EQ(bodies(name), (Bodies{"1", "2", "3", "4"}));
  }
}

TEST_F(SqsMessagesTest, ATraceThatComesInAHeaderGoesWithTheMessage) {
  create("jobs");
  const HttpHeaders headers = {{"x-amzn-trace-id", "Root=1-a"}};
  const std::string sent = ask("SendMessage", "{'QueueUrl':'jobs','MessageBody':'a'}", headers);
  EXPECT_EQ(value_of(sent, "MD5OfMessageSystemAttributes"), "");
  ask("SendMessageBatch",
      "{'QueueUrl':'jobs','Entries':[{'Id':'1','MessageBody':'b'},{'Id':'2','MessageBody':'c',"
      "'MessageSystemAttributes':{'AWSTraceHeader':{'DataType':'String','StringValue':'own'}}}]}",
      headers);
  post("jobs", "d");
  const std::string received =
      receive("jobs", ",'MaxNumberOfMessages':10,'AttributeNames':['AWSTraceHeader']");
  EXPECT_EQ(values_of(received, "Body"), (Bodies{"a", "b", "c", "d"}));
  EXPECT_EQ(values_of(received, "AWSTraceHeader"), (Bodies{"Root=1-a", "Root=1-a", "own"}));
}

TEST_F(SqsMessagesTest, AnEntryThatIsNoneFailsTheBatchBeforeAnythingIsDone) {
  create("jobs");
  EXPECT_EQ(ask("SendMessageBatch",
                "{'QueueUrl':'jobs','Entries':[{'Id':'1','MessageBody':'a'},"
                "{'Id':'2','MessageBody':{}}]}")
                .substr(0, 23),
            "SerializationException:");
  EXPECT_EQ(receive("jobs"), "{}");
  post("jobs", "a");
  const std::string handle = value_of(receive("jobs"), "ReceiptHandle");
  EXPECT_EQ(ask("DeleteMessageBatch", "{'QueueUrl':'jobs','Entries':[{'Id':'1','ReceiptHandle':'" +
                                          handle + "'},{'Id':'2','ReceiptHandle':5}]}")
                .substr(0, 23),
            "SerializationException:");
  EXPECT_EQ(hide("jobs", handle, 0), "{}") << "It is still there.";
}

// Two entries for one message take two writes.
TEST_F(SqsMessagesTest, ABatchThatHasActedDoesNotSayThatNothingWasDone) {
  create("jobs");
  post("jobs", "a");
  const std::string rest =
      "'VisibilityTimeout':9,'ReceiptHandle':'" + value_of(receive("jobs"), "ReceiptHandle") + "'}";
  const std::string request =
      "{'QueueUrl':'jobs','Entries':[{'Id':'a'," + rest + ",{'Id':'b'," + rest + "]}";
  int writes_left = 0;
  store_.refuses = [&](const kv::Batch&) { return writes_left-- == 0; };
  EXPECT_TRUE(ask("ChangeMessageVisibilityBatch", request).starts_with("ServiceUnavailable"));
  writes_left = 1;
  EXPECT_TRUE(ask("ChangeMessageVisibilityBatch", request).starts_with("InternalFailure"));
}

TEST_F(SqsMessagesTest, TheLatestReceiptWorksAfterItsTimeOut) {
  create("jobs", "'VisibilityTimeout':'5'");
  post("jobs", "a");
  const std::string handle = value_of(receive("jobs"), "ReceiptHandle");
  advance(10s);
  EXPECT_EQ(remove("jobs", handle), "{}");
  EXPECT_EQ(receive("jobs"), "{}");
}

TEST_F(SqsMessagesTest, VisibilityCanBeChangedAgainAndAgain) {
  create("jobs", "'VisibilityTimeout':'5'");
  post("jobs", "a");
  const std::string handle = value_of(receive("jobs"), "ReceiptHandle");
  for (int i = 0; i < 4; ++i) {
    advance(4s);
    EXPECT_EQ(hide("jobs", handle, 5), "{}");
  }
  EXPECT_EQ(receive("jobs"), "{}");
  EXPECT_EQ(hide("jobs", handle, 0), "{}");
  const std::string again = receive("jobs");
  EXPECT_EQ(value_of(again, "Body"), "a");
  EXPECT_EQ(remove("jobs", handle), "{}") << "Another receipt counts by now.";
  EXPECT_EQ(hide("jobs", value_of(again, "ReceiptHandle"), 10), "{}");
  EXPECT_EQ(remove("jobs", value_of(again, "ReceiptHandle")), "{}");
  EXPECT_EQ(store_.values.size(), 3u);
  advance(1h);
  EXPECT_EQ(receive("jobs"), "{}");
}

TEST_F(SqsMessagesTest, AMessageIsHiddenForTwelveHoursAtMost) {
  create("jobs");
  post("jobs", "a");
  const std::string handle =
      value_of(receive("jobs", ",'VisibilityTimeout':43200"), "ReceiptHandle");
  advance(1h);
  EXPECT_EQ(hide("jobs", handle, 43'200).substr(0, 30), "InvalidParameterValueException");
  EXPECT_EQ(hide("jobs", handle, 39'600), "{}");
}

TEST_F(SqsMessagesTest, ADelayedMessageComesLater) {
  create("jobs");
  post("jobs", "late", ",'DelaySeconds':10");
  post("jobs", "now");
  EXPECT_EQ(bodies("jobs"), Bodies{"now"});
  advance(10s);
  EXPECT_EQ(bodies("jobs"), Bodies{"late"});
}

TEST_F(SqsMessagesTest, CountersAreExact) {
  create("jobs");
  for (int i = 0; i < 7; ++i) post("jobs", "a");
  post("jobs", "a", ",'DelaySeconds':10");
  const std::string handles = receive("jobs", ",'MaxNumberOfMessages':3");
  remove("jobs", value_of(handles, "ReceiptHandle"));
  const std::string counts =
      ask("GetQueueAttributes", "{'QueueUrl':'jobs','AttributeNames':['All']}");
  EXPECT_EQ(value_of(counts, "ApproximateNumberOfMessages"), "4");
  EXPECT_EQ(value_of(counts, "ApproximateNumberOfMessagesNotVisible"), "2");
  EXPECT_EQ(value_of(counts, "ApproximateNumberOfMessagesDelayed"), "1");
}

TEST_F(SqsMessagesTest, ABatchHasAResultForEachEntry) {
  create("jobs");
  const std::string answer =
      ask("SendMessageBatch",
          "{'QueueUrl':'jobs','Entries':[{'Id':'1','MessageBody':'a'},{'Id':'2','MessageBody':''},"
          "{'Id':'3','MessageBody':'c','DelaySeconds':901},{'Id':'4','MessageBody':'d'}]}");
  EXPECT_EQ(values_of(answer, "Id"), (Bodies{"1", "4", "2", "3"}));
  EXPECT_EQ(values_of(answer, "Code"), (Bodies{"MissingParameter", "InvalidParameterValue"}));
  EXPECT_EQ(store_.batches, 2u) << "Creating the queue, and sending.";
  const std::string received = receive("jobs", ",'MaxNumberOfMessages':10");
  EXPECT_EQ(values_of(received, "Body"), (Bodies{"a", "d"}));
  const auto handles = values_of(received, "ReceiptHandle");
  const std::string removed =
      ask("DeleteMessageBatch", "{'QueueUrl':'jobs','Entries':[{'Id':'1','ReceiptHandle':'" +
                                    handles[0] + "'},{'Id':'2','ReceiptHandle':'" + handles[1] +
                                    "'},{'Id':'3','ReceiptHandle':'nonsense'}]}");
  EXPECT_EQ(values_of(removed, "Id"), (Bodies{"1", "2", "3"}));
  EXPECT_EQ(values_of(removed, "Code"), Bodies{"ReceiptHandleIsInvalid"});
  EXPECT_EQ(store_.values.size(), 3u);
}

TEST_F(SqsMessagesTest, ABatchHasAFrame) {
  create("jobs");
  const auto refused = [&](const std::string& entries) {
    const std::string answer =
        ask("DeleteMessageBatch", "{'QueueUrl':'jobs','Entries':[" + entries + "]}");
    return answer.substr(0, answer.find(':'));
  };
  EXPECT_EQ(refused(""), "EmptyBatchRequest");
  const std::string one = "{'Id':'1','ReceiptHandle':'x'}";
  EXPECT_EQ(refused(one + "," + one), "BatchEntryIdsNotDistinct");
  EXPECT_EQ(refused("{'Id':'!','ReceiptHandle':'x'}"), "InvalidBatchEntryId");
  std::string many = one;
  for (int i = 2; i < 12; ++i) {
    many += ",{'Id':'" + std::to_string(i) + "','ReceiptHandle':'x'}";
  }
  EXPECT_EQ(refused(many), "TooManyEntriesInBatchRequest");
}

TEST_F(SqsMessagesTest, ARequestThatIsSentAgainActsOnce) {
  create("jobs");
  const HttpHeaders headers = {{"amz-sdk-invocation-id", "8d6a2e2e"}};
  const std::string body = "{'QueueUrl':'jobs','MessageBody':'a'}";
  store_.loses_next_answer = true;
  EXPECT_EQ(ask("SendMessage", body, headers).substr(0, 16), "InternalFailure:");
  const std::string sent = ask("SendMessage", body, headers);
  EXPECT_EQ(ask("SendMessage", body, headers), sent);
  const std::string received = receive("jobs", ",'MaxNumberOfMessages':10");
  EXPECT_EQ(values_of(received, "MessageId"), Bodies{value_of(sent, "MessageId")});
}

TEST_F(SqsMessagesTest, ARepeatedSendActsOnceAlthoughItsFirstAttemptMetAChangedQueue) {
  create("jobs");
  post("jobs", "first");  // This node now has the queue in its cache.
  SqsAdapter other{clock_, scheduler_, chance_, store_, nullptr, metrics_, {}};
  const HttpRequest change = json_request(
      "SetQueueAttributes", "{'QueueUrl':'jobs','Attributes':{'VisibilityTimeout':'40'}}");
  EXPECT_EQ(on_fiber([&] { return other.handle(change, Deadline::never()); }).status, 200);
  const std::string body = "{'QueueUrl':'jobs','MessageBody':'second'}";
  for (const char attempt : {'1', '2'}) ask("SendMessage", body, sdk_headers("call", attempt));
  EXPECT_EQ(bodies("jobs").size(), 2u);
}

// Such a date would let the message expire as soon as the clock is corrected.
TEST_F(SqsMessagesTest, AClockThatMayBeSlowDatesNoMessage) {
  constexpr std::int64_t kDayMs = 86'400'000;
  struct DoubtedClock : ManualClock {
    WallBounds wall_bounds() const override { return {.latest_ms = wall_ms() + behind_peers_ms}; }
    std::int64_t behind_peers_ms = 0;
  } clock;
  clock.advance_to(clock_.now() + 1h);  // The node has not heard the log's time for that long.
  const Context& usual = adapter_.context();
  const Context context{clock,           usual.scheduler, usual.store,  usual.receivers,
                        usual.catalogue, usual.metrics,   usual.options};
  EXPECT_EQ(own_date_ms(context), clock.wall_ms());
  // A write goes on without a record of so small a doubt, so the log's stamp would not be safe.
  clock.behind_peers_ms = 40'000;
  EXPECT_EQ(own_date_ms(context), clock.wall_ms() + 40'000);
  clock.behind_peers_ms = 30 * kDayMs;
  EXPECT_EQ(own_date_ms(context), 0);
}

TEST_F(SqsMessagesTest, CallsWithTheSameIdSendMessagesOfTheirOwn) {
  create("jobs");
  for (const auto& [attempts, effects] : kAttemptOrders) {
    std::set<std::string> told;
    for (const char attempt : attempts) {
      const std::string body = "{'QueueUrl':'jobs','MessageBody':'a'}";
      told.insert(value_of(ask("SendMessage", body, sdk_headers(attempts, attempt)), "MessageId"));
    }
    const auto ids = values_of(receive("jobs", ",'MaxNumberOfMessages':10"), "MessageId");
    EXPECT_EQ(std::ssize(ids), effects) << attempts;
    EXPECT_TRUE(std::ranges::is_permutation(ids, told)) << attempts;
  }
}

TEST_F(SqsMessagesTest, ABatchThatIsSentAgainUnderAHigherLimitLosesNothing) {
  create("jobs", "'MaximumMessageSize':'1024'");
  const HttpHeaders headers = {{"amz-sdk-invocation-id", "8d6a2e2e"}};
  const std::string large(2000, 'b');
  const std::string body =
      "{'QueueUrl':'jobs','Entries':[{'Id':'a','MessageBody':'a'},{'Id':'b','MessageBody':'" +
      large + "'}]}";
  EXPECT_EQ(values_of(ask("SendMessageBatch", body, headers), "MessageId").size(), 1u);
  ask("SetQueueAttributes", "{'QueueUrl':'jobs','Attributes':{'MaximumMessageSize':'2048'}}");
  EXPECT_EQ(values_of(ask("SendMessageBatch", body, headers), "MessageId").size(), 2u);
  EXPECT_NE(receive("jobs", ",'MaxNumberOfMessages':10").find(large), std::string::npos);
}

TEST_F(SqsMessagesTest, MessagesAreWithinLimits) {
  create("jobs", "'MaximumMessageSize':'1024'");
  EXPECT_EQ(post("jobs", std::string(1025, 'a')).substr(0, 30), "InvalidParameterValueException");
  EXPECT_NE(value_of(post("jobs", std::string(1024, 'a')), "MessageId"), "");
  EXPECT_EQ(post("jobs", "\\u0001").substr(0, 23), "InvalidMessageContents:");
  EXPECT_EQ(
      post("jobs", "a", ",'MessageAttributes':{'a':{'DataType':'String','StringValue':'\\u0008'}}")
          .substr(0, 31),
      "InvalidParameterValueException:");
  EXPECT_EQ(post("nobody", "a"), "QueueDoesNotExist: The specified queue does not exist.");
  EXPECT_EQ(ask("SendMessage", "{'QueueUrl':'jobs'}"),
            "MissingRequiredParameterException: The request must contain the parameter "
            "MessageBody.");
  EXPECT_EQ(receive("jobs", ",'MaxNumberOfMessages':11").substr(0, 30),
            "InvalidParameterValueException");
}

// The other node deletes and purges queues, so the cache of this one is stale.
class SqsStaleQueueTest : public SqsFixture {
 protected:
  std::string ask_other(const std::string& action, const std::string& request) {
    const HttpRequest http = json_request(action, request);
    return text_of(on_fiber([&] { return other_.handle(http, Deadline::in(clock_, kLimit)); }));
  }

  Metrics other_metrics_;
  SqsAdapter other_{clock_, scheduler_, chance_, store_, nullptr, other_metrics_, {}};
};

TEST_F(SqsStaleQueueTest, AReceiptOfADeletedQueueGetsQueueDoesNotExist) {
  const std::pair<std::string, std::string> requests[] = {
      {"ChangeMessageVisibility", "'VisibilityTimeout':5,'ReceiptHandle':'@'"},
      {"DeleteMessage", "'ReceiptHandle':'@'"},
      {"ChangeMessageVisibilityBatch",
       "'Entries':[{'Id':'a','VisibilityTimeout':5,'ReceiptHandle':'@'}]"},
      {"DeleteMessageBatch", "'Entries':[{'Id':'a','ReceiptHandle':'@'}]"}};
  for (const bool is_fifo : {false, true}) {
    for (auto [action, members] : requests) {
      const std::string queue = action + (is_fifo ? ".fifo" : "");
      const std::string url = "{'QueueUrl':'" + queue + "'";
      create(queue);
      post(queue, "a", is_fifo ? ",'MessageGroupId':'g','MessageDeduplicationId':'d'" : "");
      const std::string handle = value_of(receive(queue), "ReceiptHandle");
      ASSERT_EQ(remove(queue, handle), "{}");
      ASSERT_EQ(ask_other("DeleteQueue", url + "}"), "{}");
      members.replace(members.find('@'), 1, handle);
      advance(1min);  // The receipt expires.
      const std::string answer = ask(action, url + "," + members + "}");
      EXPECT_TRUE(answer.starts_with("QueueDoesNotExist")) << queue << ": " << answer;
    }
  }
}

TEST_F(SqsStaleQueueTest, AReceiptFromAfterAPurgeDeletesItsMessage) {
  create("jobs");
  post("jobs", "old");
  ASSERT_EQ(ask_other("PurgeQueue", "{'QueueUrl':'jobs'}"), "{}");
  ask_other("SendMessage", "{'QueueUrl':'jobs','MessageBody':'new'}");
  const std::string received = ask_other("ReceiveMessage", "{'QueueUrl':'jobs'}");
  EXPECT_EQ(remove("jobs", value_of(received, "ReceiptHandle")), "{}");
  advance(1h);
  EXPECT_EQ(receive("jobs"), "{}");
}

}  // namespace
}  // namespace keelson::api::sqs
