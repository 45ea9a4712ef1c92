// Receives that wait, and how much they ask the store.
#include "tests/core/sqs/sqs_fixture.h"

namespace keelson::api::sqs {
namespace {

using namespace std::chrono_literals;
using Bodies = std::vector<std::string>;

class SqsReceiveTest : public SqsFixture {
 protected:
  Pending& wait_at(const std::string& queue, int seconds = 20, int most = 10) {
    return begin("ReceiveMessage", "{'QueueUrl':'" + queue +
                                       "','WaitTimeSeconds':" + std::to_string(seconds) +
                                       ",'MaxNumberOfMessages':" + std::to_string(most) + "}");
  }

  // The log's time leaps by a day. It was held back from `from_ms` on.
  void end_hold(std::int64_t from_ms) {
    const std::int64_t seen_ms = kv::ms_of(store_.now());
    store_.leap_ms = 86'400'000;
    const date::Doubt hold{
        .from_ms = from_ms, .seen_ms = seen_ms, .end_ms = kv::ms_of(store_.now())};
    const kv::Batch batch{.token = "hold",
                          .mutations = {{date::doubts_key(), date::encode({hold})}}};
    ASSERT_TRUE(on_fiber([&] { return store_.execute(batch, Deadline::never()); }));
  }
};

TEST_F(SqsReceiveTest, ALongPollIsWokenByArrival) {
  create("jobs");
  Pending& waiting = wait_at("jobs");
  advance(3s);
  ASSERT_FALSE(waiting.answer);
  post("jobs", "a");
  scheduler_.run_ready();
  ASSERT_TRUE(waiting.answer);
  EXPECT_EQ(value_of(*waiting.answer, "Body"), "a");
}

TEST_F(SqsReceiveTest, AnIdleLongPollAsksNobodyAndWakesOnceASecond) {
  create("jobs");
  Pending& waiting = wait_at("jobs");
  const std::size_t reads = store_.reads;
  ASSERT_TRUE(scheduler_.next_timer());
  EXPECT_EQ(*scheduler_.next_timer(), clock_.now() + 1s);
  advance(19'999ms);
  EXPECT_EQ(store_.reads, reads);
  EXPECT_FALSE(waiting.answer);
  advance(1ms);
  EXPECT_EQ(waiting.answer, "{}");
  EXPECT_EQ(store_.reads, reads);
}

TEST_F(SqsReceiveTest, WithoutAReplicaALongPollLooksEverySecond) {
  create("jobs");
  store_.hears = false;
  store_.listener = nullptr;
  Pending& waiting = wait_at("jobs");
  advance(500ms);
  post("jobs", "a");
  EXPECT_FALSE(waiting.answer);
  advance(600ms);
  ASSERT_TRUE(waiting.answer);
  EXPECT_EQ(value_of(*waiting.answer, "Body"), "a");
}

TEST_F(SqsReceiveTest, ALongPollIsWokenByTheEndOfADelayAndOfAVisibility) {
  create("jobs");
  post("jobs", "late", ",'DelaySeconds':5");
  Pending& first = wait_at("jobs");
  advance(4900ms);
  EXPECT_FALSE(first.answer);
  advance(200ms);
  ASSERT_TRUE(first.answer);
  const std::string handle = value_of(*first.answer, "ReceiptHandle");
  Pending& second = wait_at("jobs");
  advance(1s);
  EXPECT_EQ(hide("jobs", handle, 2), "{}");
  advance(1900ms);
  EXPECT_FALSE(second.answer);
  advance(200ms);
  ASSERT_TRUE(second.answer);
  EXPECT_EQ(value_of(*second.answer, "Body"), "late");
}

TEST_F(SqsReceiveTest, WhoWaitsLearnsThatTheQueueIsDeleted) {
  create("jobs");
  Pending& waiting = wait_at("jobs");
  EXPECT_EQ(ask("DeleteQueue", "{'QueueUrl':'jobs'}"), "{}");
  scheduler_.run_ready();
  EXPECT_EQ(waiting.answer, "QueueDoesNotExist: The specified queue does not exist.");
}

TEST_F(SqsReceiveTest, WhoWaitsGoesOnWaitingWhenTheQueueIsPurgedOrChanged) {
  create("jobs");
  Pending& waiting = wait_at("jobs");
  EXPECT_EQ(ask("TagQueue", "{'QueueUrl':'jobs','Tags':{'a':'b'}}"), "{}");
  EXPECT_EQ(ask("PurgeQueue", "{'QueueUrl':'jobs'}"), "{}");
  advance(1s);
  EXPECT_FALSE(waiting.answer);
  post("jobs", "a");
  scheduler_.run_ready();
  ASSERT_TRUE(waiting.answer);
  EXPECT_EQ(value_of(*waiting.answer, "Body"), "a");
}

TEST_F(SqsReceiveTest, ReceiversOfOneNodeShareOneBatch) {
  create("jobs");
  std::vector<Pending*> waiting;
  for (int i = 0; i < 8; ++i) waiting.push_back(&wait_at("jobs", 20, 1));
  std::string entries;
  for (int i = 0; i < 8; ++i) {
    entries += (i == 0 ? "" : ",") + std::string("{'Id':'") + std::to_string(i) +
               "','MessageBody':'" + std::to_string(i) + "'}";
  }
  const std::size_t batches = store_.batches;
  ask("SendMessageBatch", "{'QueueUrl':'jobs','Entries':[" + entries + "]}");
  scheduler_.run_ready();
  EXPECT_LE(store_.batches, batches + 3);
  std::set<std::string> bodies;
  for (const Pending* const one : waiting) {
    ASSERT_TRUE(one->answer);
    bodies.insert(value_of(*one->answer, "Body"));
  }
  EXPECT_EQ(bodies.size(), 8u);
}

TEST_F(SqsReceiveTest, ReceiversOfTwoNodesHandOutEachMessageOnce) {
  Metrics metrics;
  // From now on only this one hears of writes: what the first one knows is out of date.
  SqsAdapter other(clock_, scheduler_, chance_, store_, nullptr, metrics, {.node = 1, .nodes = 2});
  create("jobs");
  for (int i = 0; i < 60; ++i) post("jobs", std::to_string(i));
  std::set<std::string> received;
  const auto note = [&](const std::string& answer) {
    for (const std::string& body : values_of(answer, "Body")) {
      EXPECT_TRUE(received.insert(body).second) << body;
    }
  };
  const HttpRequest request =
      json_request("ReceiveMessage", "{'QueueUrl':'jobs','MaxNumberOfMessages':7}");
  for (int i = 0; i < 10; ++i) {
    note(text_of(send(request)));
    note(text_of(on_fiber([&] { return other.handle(request, Deadline::in(clock_, kLimit)); })));
  }
  EXPECT_EQ(received.size(), 60u);
}

TEST_F(SqsReceiveTest, WhoeverLostAMessageToAnotherIsNotToldThatThereWasNone) {
  create("jobs");
  post("jobs", "a");
  store_.others_delete_what_is_read = true;
  const std::string request = "{'QueueUrl':'jobs','VisibilityTimeout':0}";
  EXPECT_TRUE(ask("ReceiveMessage", request).starts_with("InternalFailure: Messages may"));
  store_.others_delete_what_is_read = false;
  const std::string answer = ask("ReceiveMessage", request);
  EXPECT_EQ(value_of(answer, "Body"), "a");
}

TEST_F(SqsReceiveTest, AClientThatHasGoneTakesNothing) {
  create("jobs");
  Pending& gone = wait_at("jobs");
  fibers_.kill(*gone.fiber);
  post("jobs", "a");
  scheduler_.run_ready();
  EXPECT_EQ(bodies("jobs"), Bodies{"a"});
}

TEST_F(SqsReceiveTest, WhatWasTakenForAClientThatWentMeanwhileIsPutBack) {
  create("jobs");
  Pending* const gone = &wait_at("jobs");
  bool has_killed = false;
  store_.before_execute = [&] {
    if (store_.batches < 3 || std::exchange(has_killed, true)) return;
    fibers_.kill(*gone->fiber);  // As its message is being taken.
  };
  post("jobs", "a");
  scheduler_.run_ready();
  EXPECT_TRUE(has_killed);
  const std::string received = receive("jobs", ",'AttributeNames':['All']");
  EXPECT_EQ(value_of(received, "Body"), "a");
  EXPECT_EQ(value_of(received, "ApproximateReceiveCount"), "1");
}

TEST_F(SqsReceiveTest, WhoWaitsIsAnsweredWhenTheNodeEnds) {
  create("jobs");
  Pending& waiting = wait_at("jobs");
  adapter_.end_waits();
  scheduler_.run_ready();
  EXPECT_EQ(waiting.answer, "{}");
  EXPECT_EQ(wait_at("jobs").answer, "{}");
}

TEST_F(SqsReceiveTest, WithoutALeaderTheAnswerComesInTime) {
  create("jobs");
  store_.failure = Error{ErrorCode::unavailable, "no leader"};
  Pending& waiting = wait_at("jobs", 0);
  advance(1s);
  ASSERT_TRUE(waiting.answer);
  EXPECT_EQ(waiting.answer->substr(0, 19), "ServiceUnavailable:");
}

TEST_F(SqsReceiveTest, WhoCameDuringALookLearnsThatItsMessagesMayBeTaken) {
  create("jobs");
  for (const char* const body : {"a", "b"}) post("jobs", body);
  store_.before_call = [&] { scheduler_.sleep_for(10ms); };
  store_.before_execute = [&] { store_.failure = Error{ErrorCode::timed_out, "no answer"}; };
  Pending& first = wait_at("jobs", 20, 1);
  advance(5ms);
  Pending& second = wait_at("jobs", 20, 1);
  advance(3s);
  for (const Pending* const each : {&first, &second})
    EXPECT_EQ(each->answer.value_or("").substr(0, 16), "InternalFailure:");
}

TEST_F(SqsReceiveTest, AReceiveReadsAsMuchWithManyMessagesInFlight) {
  create("jobs", "'VisibilityTimeout':'43200'");
  for (int i = 0; i < 300; ++i) post("jobs", "a");
  for (int i = 0; i < 30; ++i) EXPECT_EQ(bodies("jobs").size(), 10u);
  post("jobs", "last");
  const std::size_t reads = store_.reads;
  EXPECT_EQ(bodies("jobs"), Bodies{"last"});
  EXPECT_LE(store_.reads, reads + 3);
  EXPECT_LE(store_.rows_scanned_most, 64u);
}

TEST_F(SqsReceiveTest, TheEndOfAHoldShortensNoWaitThatBeganInIt) {
  create("jobs", "'VisibilityTimeout':'100'");
  create("jobs.fifo", "'VisibilityTimeout':'100','ContentBasedDeduplication':'true'");
  create("later", "'DelaySeconds':'100'");
  create("later.fifo", "'DelaySeconds':'100','ContentBasedDeduplication':'true'");
  const auto post_to = [this](const std::string& queue, const std::string& body) {
    post(queue, body, queue.ends_with(".fifo") ? ",'MessageGroupId':'" + body + "'" : "");
  };
  const std::vector<std::string> queues{"jobs", "jobs.fifo", "later", "later.fifo"};
  std::int64_t held_from_ms = 0;
  for (const char* const body : {"before", "within"}) {
    advance(1s);
    held_from_ms = kv::ms_of(store_.now());
    for (const std::string& queue : queues) {
      post_to(queue, body);
      EXPECT_EQ(bodies(queue).size(), queue.starts_with("jobs") ? 1U : 0U);
    }
  }
  advance(40s);
  end_hold(held_from_ms);
  for (const std::string& queue : queues) {
    const std::string counts =
        ask("GetQueueAttributes", "{'QueueUrl':'" + queue + "','AttributeNames':['All']}");
    EXPECT_EQ(value_of(counts, "ApproximateNumberOfMessages"), "1") << queue;
    EXPECT_EQ(take_all(queue).size(), 1U) << queue;
  }
  advance(59s);
  for (const std::string& queue : queues) EXPECT_EQ(bodies(queue), Bodies{}) << queue;
  advance(2s);
  for (const std::string& queue : queues) EXPECT_EQ(bodies(queue), Bodies{"within"}) << queue;
}

class SqsLeapTest : public SqsReceiveTest, public testing::WithParamInterface<std::size_t> {};

TEST_P(SqsLeapTest, ALeapDuringAReceiveHidesNoMessageThatIsDue) {
  const std::int64_t held_from_ms = kv::ms_of(store_.now());
  create("jobs");
  post("jobs", "due", ",'DelaySeconds':1");
  advance(12s);
  const std::int64_t seen_ms = kv::ms_of(store_.now());
  const date::Doubt hold{
      .from_ms = held_from_ms, .seen_ms = seen_ms, .end_ms = seen_ms + 86'400'000};
  const kv::Batch batch{.token = "hold", .mutations = {{date::doubts_key(), date::encode({hold})}}};
  ASSERT_TRUE(on_fiber([&] { return store_.execute(batch, Deadline::never()); }));
  store_.leaps_at_read = store_.reads + GetParam();
  (void)receive("jobs");
  store_.leap_ms = 86'400'000;
  advance(45s);
  EXPECT_EQ(bodies("jobs"), Bodies{"due"});
}

INSTANTIATE_TEST_SUITE_P(AtEachRead, SqsLeapTest, testing::Range<std::size_t>(1, 8));

TEST_F(SqsReceiveTest, ReceiptsOutlastAHoldAndItsHiddenMessagesHoldUpNoOthers) {
  const std::int64_t held_from_ms = kv::ms_of(store_.now());
  create("jobs");
  create("jobs.fifo", "'ContentBasedDeduplication':'true'");
  std::map<std::string, std::string> handles;
  for (const char* const queue : {"jobs", "jobs.fifo"}) {
    post(queue, "taken", ",'MessageGroupId':'g'");
    handles[queue] = value_of(receive(queue), "ReceiptHandle");
  }
  for (int i = 0; i < 300; ++i) post("jobs", "delayed", ",'DelaySeconds':900");
  end_hold(held_from_ms);
  post("jobs", "new");
  EXPECT_EQ(bodies("jobs", ",'VisibilityTimeout':600"), Bodies{"new"});
  for (const auto& [queue, handle] : handles) {
    EXPECT_EQ(hide(queue, handle, 60), "{}") << queue;
    EXPECT_EQ(remove(queue, handle), "{}") << queue;
  }
  advance(90s);
  for (const auto& [queue, handle] : handles) EXPECT_EQ(bodies(queue), Bodies{}) << queue;
}

}  // namespace
}  // namespace keelson::api::sqs
