// A tenant's backlog on a standard queue, and the others.
#include "core/sqs/receiving/overtakers.h"

#include "tests/core/sqs/sqs_fixture.h"

namespace keelson::api::sqs {
namespace {

using namespace std::chrono_literals;
using Bodies = std::vector<std::string>;

class SqsOvertakersTest : public SqsFixture {
 protected:
  void SetUp() override { create("q", "'VisibilityTimeout':'43200'"); }

  void send(const std::string& tenant, int count, const std::string& more = "") {
    for (int sent = 0; sent < count; sent += 10) {
      std::string entries;
      for (int i = sent; i < std::min(sent + 10, count); ++i) {
        entries += (i == sent ? "" : ",") + std::string("{'Id':'") + std::to_string(i) +
                   "','MessageBody':'" + tenant + "'" +
                   (tenant.empty() ? "" : ",'MessageGroupId':'" + tenant + "'") + more + "}";
      }
      ask("SendMessageBatch", "{'QueueUrl':'q','Entries':[" + entries + "]}");
    }
  }
  int received(const std::string& tenant, int receives) {
    int count = 0;
    for (int i = 0; i < receives; ++i) {
      for (const std::string& body : bodies("q")) count += body == tenant ? 1 : 0;
    }
    return count;
  }
};

TEST_F(SqsOvertakersTest, AQuietTenantComesBeforeABacklogWheneverItSends) {
  send("loud", 300);
  send("early", 1);
  send("loud", 300);
  EXPECT_EQ(received("loud", 3), 30);
  advance(60ms);
  EXPECT_EQ(received("early", 1), 1) << "It lies behind 270 older ones.";
  send("late", 2);
  EXPECT_EQ(received("late", 1), 2);
  send("delayed", 1, ",'DelaySeconds':5");
  EXPECT_EQ(received("delayed", 1), 0);
  advance(6s);
  EXPECT_EQ(received("delayed", 1), 1);
  EXPECT_EQ(received("loud", 60), 600 - 30 - 9 - 8 - 10 - 9) << "Nothing is lost.";
}

TEST_F(SqsOvertakersTest, AMessageThatComesBackOvertakes) {
  send("loud", 200);
  send("quiet", 1);
  received("loud", 3);
  advance(60ms);
  const std::string answer = receive("q", ",'VisibilityTimeout':2");
  EXPECT_EQ(value_of(answer, "Body"), "quiet");
  advance(3s);
  EXPECT_EQ(received("quiet", 1), 1);
}

TEST_F(SqsOvertakersTest, TwoBusyTenantsShare) {
  send("a", 400);
  send("b", 400);
  int count = 0;
  for (int i = 0; i < 40; ++i) {
    count += received("b", 1);
    advance(60ms);
  }
  EXPECT_GT(count, 100);
  EXPECT_LT(count, 300);
}

TEST_F(SqsOvertakersTest, WithoutABusyTenantTheOldestComeFirst) {
  for (int i = 0; i < 25; ++i) {
    post("q", std::to_string(i), ",'MessageGroupId':'tenant-" + std::to_string(i % 5) + "'");
  }
  Bodies all;
  while (true) {
    const Bodies some = bodies("q");
    if (some.empty()) break;
    all.insert(all.end(), some.begin(), some.end());
  }
  Bodies expected;
  for (int i = 0; i < 25; ++i) expected.push_back(std::to_string(i));
  EXPECT_EQ(all, expected);
}

TEST_F(SqsOvertakersTest, AReceiveReadsAsMuchWithManyTenants) {
  for (int i = 0; i < 3000; ++i) post("q", "x", ",'MessageGroupId':'" + std::to_string(i) + "'");
  send("loud", 500);
  std::size_t most = 0;
  for (int i = 0; i < 50; ++i) {
    const std::size_t reads = store_.reads;
    EXPECT_EQ(bodies("q").size(), 10u);
    most = std::max(most, store_.reads - reads);
  }
  EXPECT_LE(most, 3u);
  EXPECT_LE(store_.rows_scanned_most, 2000u);
}

TEST(SqsTenantsTest, APlaceTellsItsTenant) {
  const Bytes id = Bytes("\x11\x22\x33\x44\x55\x66\x47\x77\x88\x99\xaa\xbb\xcc\xdd\xee\xff", 16);
  const kv::Timestamp now = kv::timestamp_of(1'700'000'000'000);
  const Bytes alone = timed_place(now, id, "");
  EXPECT_EQ(tenant_of(alone), std::nullopt);
  EXPECT_EQ(alone.substr(8), id.substr(0, 8));
  const Bytes a = timed_place(now, id, "a");
  EXPECT_EQ(a.size(), alone.size());
  EXPECT_NE(tenant_of(a), std::nullopt);
  EXPECT_EQ(tenant_of(a), tenant_of(timed_place(now.next(), Bytes(16, 'i'), "a")));
  EXPECT_NE(tenant_of(a), tenant_of(timed_place(now, id, "b")));
}

}  // namespace
}  // namespace keelson::api::sqs
