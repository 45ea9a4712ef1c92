// These tests cover what only connections with batches do. tests/conformance covers the rest.
#include "net/socket_batch.h"

#include <gtest/gtest.h>

#include <array>
#include <string>
#include <vector>

#include "core/runtime/task_group.h"
#include "net/socket_network.h"
#include "tests/net/reactor_fixture.h"

namespace keelson {
namespace {

class SocketBatchTest : public ReactorFixture {
 protected:
  struct Ends {
    std::unique_ptr<Connection> near;
    std::unique_ptr<Connection> far;
  };

  SocketBatchTest() { reactor_.use_batches(); }

  std::vector<Ends> connect(std::size_t count) {
    auto listener = *network_.listen("127.0.0.1:0");
    std::vector<Ends> all(count);
    for (Ends& ends : all) {
      ends.near = *network_.connect(listener->address(), patience());
      ends.far = *listener->accept(patience());
    }
    return all;
  }

  // Reads until the end of the stream.
  std::string read_all(Connection& connection) {
    std::string all;
    std::array<char, 700> piece{};
    while (true) {
      const auto count = connection.read(piece, patience());
      EXPECT_TRUE(count.has_value());
      if (!count || *count == 0) return all;
      all.append(piece.data(), *count);
    }
  }

  SocketNetwork network_{reactor_, scheduler_};
};

std::string numbered_text(std::size_t number, std::size_t size) {
  std::string text;
  while (text.size() < size) text += std::to_string(number) + ":" + std::to_string(text.size());
  text.resize(size);
  return text;
}

TEST_F(SocketBatchTest, EachOfManyConnectionsGetsItsOwnBytesInOrder) {
  constexpr std::size_t kReceive = SocketBatch::kReceiveBytes;
  constexpr std::size_t kSend = SocketBatch::kSendBytesMax;
  constexpr std::array<std::size_t, 7> kSizes = {1,     kReceive - 1, kReceive, kReceive + 1,
                                                 kSend, kSend + 1,    100};
  run([&] {
    const std::vector<Ends> all = connect(150);
    TaskGroup group(scheduler_);
    for (std::size_t i = 0; i < all.size(); ++i) {
      const std::size_t size = kSizes[i % kSizes.size()];
      const std::string text = numbered_text(i, 3 * size);
      group.spawn("reader", [&, i, text] { EXPECT_EQ(read_all(*all[i].far), text); });
      group.spawn("writer", [&, i, text, size] {
        for (std::size_t at = 0; at < text.size(); at += size) {
          EXPECT_TRUE(all[i].near->write(text.substr(at, size), patience()).has_value());
          scheduler_.sleep_for(Duration(1));
        }
        all[i].near->shutdown_write();
      });
    }
    EXPECT_TRUE(group.join(patience()));
  });
}

TEST_F(SocketBatchTest, FullSocketsDoNotBlockTheLoopAndLoseNothing) {
  run([&] {
    const std::vector<Ends> all = connect(2);
    const std::string text = numbered_text(0, 16 << 20);
    TaskGroup writers(scheduler_);
    for (const Ends& ends : all) {
      writers.spawn("writer", [&] {
        for (std::size_t at = 0; at < text.size(); at += 9999) {
          ASSERT_TRUE(ends.near->write(BytesView(text).substr(at, 9999), patience()).has_value());
        }
        ends.near->shutdown_write();
      });
    }
    EXPECT_FALSE(writers.join(Deadline::in(reactor_.clock(), std::chrono::milliseconds(200))));
    for (const Ends& ends : all) EXPECT_TRUE(read_all(*ends.far) == text);
  });
}

TEST_F(SocketBatchTest, AReaderThatIsKilledLeavesWhatWasReceivedForIt) {
  run([&] {
    const std::vector<Ends> all = connect(2);
    TaskGroup readers(scheduler_);
    Fiber* second = nullptr;
    std::array<char, 10> piece{};
    readers.spawn("first", [&] {
      EXPECT_TRUE(all[0].far->read(piece, patience()).has_value());
      readers.kill(*second);  // The same batch has received for both.
    });
    second = &readers.spawn("second", [&] { (void)all[1].far->read(piece, patience()); });
    scheduler_.sleep_for(std::chrono::milliseconds(5));
    for (const Ends& ends : all) EXPECT_TRUE(ends.near->write("kept", Deadline{}).has_value());
    EXPECT_TRUE(readers.join(patience()));
    all[1].near->shutdown_write();
    EXPECT_EQ(read_all(*all[1].far), "kept");
  });
}

TEST_F(SocketBatchTest, AWriteThatIsInterruptedSendsNothing) {
  if (reactor_.batch() == nullptr) return;  // Without io_uring a small write never waits.
  run([&] {
    const std::vector<Ends> all = connect(3);
    TaskGroup writers(scheduler_);
    const auto spawn_writer = [&](const Ends& ends) -> Fiber& {
      return writers.spawn("writer",
                           [&] { EXPECT_FALSE(ends.near->write("lost", patience()).has_value()); });
    };
    Fiber& killed = spawn_writer(all[0]);
    spawn_writer(all[1]);
    spawn_writer(all[2]);
    scheduler_.yield();
    writers.kill(killed);
    all[1].near->shutdown_write();
    all[2].near->reset();
    EXPECT_TRUE(writers.join(patience()));

    EXPECT_TRUE(all[0].near->write("later", patience()).has_value());
    all[0].near->shutdown_write();
    EXPECT_EQ(read_all(*all[0].far), "later");
    EXPECT_EQ(read_all(*all[1].far), "");
    EXPECT_TRUE(all[1].far->write("answer", patience()).has_value());
    all[1].far->shutdown_write();
    EXPECT_EQ(read_all(*all[1].near), "answer");
  });
}

}  // namespace
}  // namespace keelson
