#include "core/sqs/store/counted_pages.h"
#include "tests/core/sqs/sqs_fixture.h"

namespace keelson::api::sqs {

class SqsQueueCountsTest : public SqsFixture {
 protected:
  // The queue has five pages. The only visible message is in the third.
  SqsQueueCountsTest() {
    create("jobs", "'DelaySeconds':'600','VisibilityTimeout':'30'");
    send_delayed(2400);
    post("jobs", "middle", ",'DelaySeconds':0");
    send_delayed(2400);
    EXPECT_EQ(counts(), "1 visible, 0 in flight, 4800 delayed");
  }

  void send_delayed(int count) {
    for (int i = 0; i < count; ++i) post("jobs", "x");
  }
  std::string counts() {
    const std::string all =
        ask("GetQueueAttributes", "{'QueueUrl':'jobs','AttributeNames':['All']}");
    return value_of(all, "ApproximateNumberOfMessages") + " visible, " +
           value_of(all, "ApproximateNumberOfMessagesNotVisible") + " in flight, " +
           value_of(all, "ApproximateNumberOfMessagesDelayed") + " delayed";
  }
  std::size_t reads_of_a_count() {
    counts();
    store_.reads = 0;
    counts();
    return store_.reads;
  }
};

TEST_F(SqsQueueCountsTest, ALongerQueueTakesNoMoreReads) {
  const std::size_t reads = reads_of_a_count();
  send_delayed(5000);
  EXPECT_EQ(reads_of_a_count(), reads);
  EXPECT_EQ(counts(), "1 visible, 0 in flight, 9800 delayed");
}

TEST_F(SqsQueueCountsTest, CountedPagesFollowWritesTheClockAndTheSettings) {
  const std::string handle = value_of(receive("jobs"), "ReceiptHandle");
  EXPECT_EQ(counts(), "0 visible, 1 in flight, 4800 delayed");
  advance(std::chrono::seconds(31));
  EXPECT_EQ(counts(), "1 visible, 0 in flight, 4800 delayed");
  remove("jobs", handle);
  EXPECT_EQ(counts(), "0 visible, 0 in flight, 4800 delayed");
  advance(std::chrono::seconds(600));
  EXPECT_EQ(counts(), "4800 visible, 0 in flight, 0 delayed");
  ask("SetQueueAttributes", "{'QueueUrl':'jobs','Attributes':{'MessageRetentionPeriod':'60'}}");
  EXPECT_EQ(counts(), "0 visible, 0 in flight, 0 delayed");
}

TEST_F(SqsQueueCountsTest, APurgedQueueIsEmptyAtOnce) {
  ask("PurgeQueue", "{'QueueUrl':'jobs'}");
  EXPECT_EQ(counts(), "0 visible, 0 in flight, 0 delayed");
}

TEST(SqsCountedPagesTest, APageThatIsWrittenWhileItIsReadIsNotKept) {
  for (const std::string written : {"a", "b", "c", "d"}) {
    CountedPages pages;
    CountedPages::Reading reading(pages, "b");
    pages.on_write(written);
    reading.keep({"b", "d"});
    EXPECT_EQ(pages.first_from("") == nullptr, written == "b" || written == "c") << written;
    pages.on_replaced();
    EXPECT_EQ(pages.first_from(""), nullptr);
  }
}

}  // namespace keelson::api::sqs
