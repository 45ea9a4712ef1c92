// Two nodes of one machine behind one port. They share a thread here; tests/real has two.
#include "net/shared_ports.h"

#include <gtest/gtest.h>

#include <array>

#include "net/socket_network.h"
#include "tests/net/reactor_fixture.h"

namespace keelson {
namespace {

using namespace std::chrono_literals;

class SharedPortsTest : public ReactorFixture {
 protected:
  using Listeners = std::array<std::unique_ptr<Listener>, 2>;
  using Counts = std::array<std::size_t, 2>;

  SharedPortsTest() {
    first_.share_ports(ports_, 0);
    second_.share_ports(ports_, 1);
  }

  // Connects once, and returns the core that got the connection.
  std::optional<std::size_t> connect(Listeners& listeners, const Address& address) {
    open_.push_back(*client_.connect(address, patience()));
    EXPECT_TRUE(open_.back()->write("hello", patience()));
    for (std::size_t turn = 0; turn < 100; ++turn) {
      auto accepted = listeners.at(turn % 2)->accept(Deadline::in(reactor_.clock(), 2ms));
      if (!accepted) continue;
      Bytes text(5, ' ');
      EXPECT_EQ(*(*accepted)->read(text, patience()), text.size());
      EXPECT_EQ(text, "hello");
      open_.push_back(*std::move(accepted));
      return turn % 2;
    }
    return std::nullopt;
  }
  Counts connect_four(Listeners& listeners) {
    Counts counts{};
    for (int i = 0; i < 4; ++i) ++counts.at(connect(listeners, listeners[0]->address()).value());
    return counts;
  }

  SharedPorts ports_{2};
  Reactor second_loop_;  // It never runs, so the tests poll.
  SocketNetwork first_{reactor_, scheduler_};
  SocketNetwork second_{second_loop_, scheduler_};
  SocketNetwork client_{reactor_, scheduler_};
  std::vector<std::unique_ptr<Connection>> open_;
};

TEST_F(SharedPortsTest, AConnectionGoesToTheReadyCoreThatHasTheFewest) {
  run([&] {
    Listeners listeners{*first_.listen("127.0.0.1:0"), *second_.listen("127.0.0.1:0")};
    ASSERT_EQ(listeners[0]->address(), listeners[1]->address());
    EXPECT_EQ(connect_four(listeners), (Counts{4, 0}));  // No core is ready.
    for (const std::size_t core : {0, 1}) ports_.mark_ready(core, 1h);
    EXPECT_EQ(connect_four(listeners), (Counts{0, 4}));
    EXPECT_EQ(connect_four(listeners), (Counts{2, 2}));
    open_.clear();
    ports_.mark_ready(0, 0s);
    EXPECT_EQ(connect_four(listeners), (Counts{0, 4}));
    open_.clear();
  });
}

TEST_F(SharedPortsTest, ARoutedConnectionGoesToTheCoreThatItNames) {
  run([&] {
    Listeners listeners{*first_.listen("127.0.0.1:0/0"), *second_.listen("127.0.0.1:0/1")};
    const Address address = listeners[0]->address();
    EXPECT_EQ(connect(listeners, address), 0U);
    EXPECT_EQ(connect(listeners, address_of_core(address, 1)), 1U);
    EXPECT_EQ(connect(listeners, address_of_core(address, 2)), std::nullopt);
    open_.clear();
  });
}

TEST_F(SharedPortsTest, APortClosesWithItsLastListener) {
  run([&] {
    Listeners listeners{*first_.listen("127.0.0.1:0"), *second_.listen("127.0.0.1:0")};
    const Address address = listeners[0]->address();
    EXPECT_NE((*first_.listen("127.0.0.1:0"))->address(), address);
    listeners[0].reset();
    EXPECT_TRUE(client_.connect(address, patience()));
    EXPECT_TRUE(listeners[1]->accept(patience()));
    listeners[1].reset();
    EXPECT_FALSE(client_.connect(address, patience()));
  });
}

}  // namespace
}  // namespace keelson
