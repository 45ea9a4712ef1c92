
#include <gtest/gtest.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cerrno>
#include <functional>

#include "net/socket_network.h"
#include "tests/net/reactor_fixture.h"

namespace keelson {
namespace {

using namespace std::chrono_literals;

// A listener whose queue is full: the kernel drops what else wants to connect, as if nobody were
// there.
class DeadAddress {
 public:
  DeadAddress() : listener_(socket(AF_INET, SOCK_STREAM, 0)) {
    const SocketAddress any_port = *parse_address("127.0.0.1:0");
    CHECK(bind(listener_, any_port.get(), any_port.size) == 0 && listen(listener_, 0) == 0);
    address = local_address(listener_);
    for (int& filler : fillers_) {
      filler = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0);
      CHECK(connect(filler, address.get(), address.size) == 0 || errno == EINPROGRESS);
    }
  }
  ~DeadAddress() {
    for (const int filler : fillers_) close(filler);
    close(listener_);
  }

  SocketAddress address;

 private:
  const int listener_;
  int fillers_[4];
};

class ConnectRaceTest : public ReactorFixture {
 protected:
  Result<std::unique_ptr<Connection>> race(std::vector<SocketAddress> addresses,
                                           Duration patience) {
    return ConnectRace(reactor_, scheduler_, std::move(addresses))
        .run(Deadline::in(reactor_.clock(), patience));
  }

  SocketNetwork network_{reactor_, scheduler_};
  const DeadAddress dead_;
};

TEST_F(ConnectRaceTest, ADeadAddressCostsItsHeadStartAndNoMore) {
  run([&] {
    const auto listener = *network_.listen("127.0.0.1:0");
    const SocketAddress alive = *parse_address(listener->address());
    const Instant begin = reactor_.clock().now();
    const auto connection = race({dead_.address, dead_.address, alive}, 20s);
    ASSERT_TRUE(connection.has_value()) << connection.error().message;
    EXPECT_EQ((*connection)->peer(), listener->address());
    EXPECT_GE(reactor_.clock().now() - begin, 2 * ConnectRace::kHeadStart);
    EXPECT_LT(reactor_.clock().now() - begin, 3s);
  });
}

TEST_F(ConnectRaceTest, AnAddressThatRefusesCostsNothing) {
  run([&] {
    const auto listener = *network_.listen("127.0.0.1:0");
    const SocketAddress alive = *parse_address(listener->address());
    const SocketAddress refusing = *parse_address((*network_.listen("127.0.0.1:0"))->address());
    const Instant begin = reactor_.clock().now();
    ASSERT_TRUE(race({refusing, refusing, alive}, 20s).has_value());
    EXPECT_LT(reactor_.clock().now() - begin, ConnectRace::kHeadStart);
    const auto refused = race({refusing, refusing}, 20s);
    ASSERT_FALSE(refused.has_value());
    EXPECT_EQ(refused.error().code, ErrorCode::unavailable);
  });
}

TEST_F(ConnectRaceTest, NobodyIsWaitedForBeyondTheDeadline) {
  run([&] {
    for (const Duration patience : {50ms, 400ms}) {
      const Instant begin = reactor_.clock().now();
      const auto late = race({dead_.address, dead_.address}, patience);
      ASSERT_FALSE(late.has_value());
      EXPECT_EQ(late.error().code, ErrorCode::timed_out);
      EXPECT_GE(reactor_.clock().now() - begin, patience);
      EXPECT_LT(reactor_.clock().now() - begin, patience + 2s);
    }
  });
}

}  // namespace
}  // namespace keelson
