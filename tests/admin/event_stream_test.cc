#include "admin/operations/event_stream.h"

#include <boost/json.hpp>

#include "tests/admin/listener_under_test.h"

namespace keelson::admin {
namespace {

using namespace std::chrono_literals;

class EventStreamTest : public ListenerTest {
 protected:
  EventStreamTest() {
    keys.operators.clear();
    response = ask("GET", "events");
    EXPECT_EQ(next(), "retry: 1000\n\n");
  }
  Bytes next(Duration limit = 30s) {
    return on_fiber([&] {
      auto piece = response.source->next(Deadline::in(clock, limit));
      CHECK(piece.has_value());
      return *std::move(piece);
    });
  }
  api::HttpResponse response;
};

TEST_F(EventStreamTest, TellsWhatChangesAsItChanges) {
  EXPECT_EQ(response.headers.get("Content-Type"), "text/event-stream; charset=utf-8");
  EXPECT_EQ(response.headers.get("Cache-Control"), "no-store");
  cluster.now.groups[0].leader_id = NodeId(3);
  cluster.now.groups[0].is_leader = false;
  EXPECT_EQ(next(),
            "event: leader\ndata: {\"group_id\":\"g0\",\"leader_id\":\"n3\"}\n\n"
            "event: probe\ndata: {\"is_green\":false}\n\n");
  cluster.now.groups[1].configuration_index = raft::LogIndex(9);
  EXPECT_EQ(next(), "event: membership\ndata: {\"group_id\":\"g1\",\"configuration_index\":9}\n\n");
}

TEST_F(EventStreamTest, BeatsBeforeEitherSideThinksTheOtherGone) {
  const Instant begun = clock.now();
  EXPECT_EQ(next(), ": beat\n\n");
  EXPECT_LE(clock.now() - begun, EventStream::kBeat + 1s);
  const Instant again = clock.now();
  EXPECT_EQ(next(10s), ": beat\n\n");  // A server that waits for less is answered in time.
  EXPECT_LT(clock.now() - again, Duration(10s));
}

TEST_F(EventStreamTest, EndsAfterAMinuteAndWithTheNode) {
  Bytes piece = "first";
  const Instant begun = clock.now();
  while (!piece.empty()) piece = next();
  EXPECT_LE(clock.now() - begun, EventStream::kLife + 1s);
  api::HttpResponse another = ask("GET", "events");
  std::swap(response, another);
  EXPECT_EQ(next(), "retry: 1000\n\n");
  cluster.node.is_draining = true;
  EXPECT_EQ(next(), "event: probe\ndata: {\"is_green\":false}\n\n");
  EXPECT_EQ(next(), "");
}

}  // namespace
}  // namespace keelson::admin
