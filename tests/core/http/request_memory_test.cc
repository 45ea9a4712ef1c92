#include "core/http/request_memory.h"
#include "core/http/client_buffer.h"

#include "tests/core/http/http_world.h"
#include "tests/core/storage/memory_disk.h"

namespace keelson::api {
namespace {

using namespace std::chrono_literals;

// Takes one kind of memory for each path, and keeps it until the gate opens or the client has read.
class Hoards : public HttpHandler {
 public:
  static constexpr std::size_t kLarge = 100'000;

  Hoards(RequestMemory& memory, Event& gate) : memory_(memory), gate_(gate) {}

  bool streams_body(const HttpRequest& head) const override { return head.raw_path == "/upload"; }
  std::size_t body_limit(const HttpRequest&) const override { return kLarge; }
  HttpResponse handle(const HttpRequest& request, Deadline deadline) override {
    if (request.raw_path == "/small") return {};
    if (request.raw_path == "/answer") return {.body = Bytes(2 << 20, 'x')};
    if (request.raw_path == "/download") {
      return {.source = std::make_unique<BytesSource>(Bytes(2 << 20, 'x'))};
    }
    if (request.raw_path == "/read" && !memory_.try_add_read(kLarge) &&
        !memory_.admit_read(deadline)) {
      return {.status = 503};
    }
    ClientBuffer arrived(&memory_);
    while (request.body_source != nullptr) {
      const auto piece = request.body_source->next(Deadline::never());
      if (!piece) return {.status = 400};
      if (piece->empty()) break;
      if (!arrived.append(*piece)) return {.status = 503};
    }
    if (!memory_.admit_last_chunk(arrived.size())) return {.status = 503};
    (void)gate_.wait(Deadline::never());
    return {};
  }

 private:
  RequestMemory& memory_;
  Event& gate_;
};

class RequestMemoryTest : public HttpWorld, public testing::WithParamInterface<const char*> {
 protected:
  RequestMemoryTest() {
    memory_.set_spool(std::make_unique<Spool>(scheduler_, disk_, 0));
    CHECK(server_.start("server"));
  }

  std::unique_ptr<Connection> ask(const std::string& path, std::size_t bytes_sent = SIZE_MAX) {
    const std::size_t size = path == "/upload" || path == "/whole" ? Hoards::kLarge : 0;
    const std::string request = "PUT " + path +
                                " HTTP/1.1\r\nHost: h\r\nContent-Length: " + std::to_string(size) +
                                "\r\n\r\n" + Bytes(size, 'x');
    auto client = connect();
    send(*client, request.substr(0, bytes_sent));
    return client;
  }
  std::string status_of(Connection& client) { return status_line(receive(client, 100)); }

  MemoryDisk disk_;
  RequestMemory memory_{scheduler_, metrics_, 3 * Hoards::kLarge};  // Two requests fill a pool.
  Event gate_{scheduler_};
  Hoards handler_{memory_, gate_};
  HttpServer server_{clock_,   scheduler_,
                     network_, handler_,
                     metrics_, {.listener = "test", .handle_time = 20s, .memory = &memory_}};
};
INSTANTIATE_TEST_SUITE_P(Kinds, RequestMemoryTest, testing::Values("/upload", "/whole", "/read"));

TEST_P(RequestMemoryTest, BeyondTheBudgetALargeRequestWaitsAndIsThenRefused) {
  const auto first = ask(GetParam()), second = ask(GetParam()), third = ask(GetParam());
  pass(19s);
  EXPECT_EQ(status_of(*third), "");
  EXPECT_EQ(status_of(*ask("/small")), "HTTP/1.1 200 OK");
  pass(1s);
  EXPECT_EQ(status_of(*third), "HTTP/1.1 503 Service Unavailable");
}

TEST_P(RequestMemoryTest, AClientThatLeavesFreesItsMemory) {
  const auto first = ask(GetParam()), second = ask(GetParam()), third = ask(GetParam());
  first->reset();
  pass(25s);
  gate_.set();
  pass(1ms);
  EXPECT_EQ(status_of(*third), "HTTP/1.1 200 OK");
}

TEST_P(RequestMemoryTest, SlowClientsDelayNoOther) {
  gate_.set();
  std::vector<std::unique_ptr<Connection>> slow;
  for (const char* const path : {"/upload", "/whole", "/download", "/answer"}) {
    for (int i = 0; i < 4; ++i) slow.push_back(ask(path, Hoards::kLarge));
  }
  EXPECT_EQ(status_of(*ask(GetParam())), "HTTP/1.1 200 OK");
  EXPECT_EQ(status_of(*ask("/download")), "HTTP/1.1 200 OK");
}

TEST_P(RequestMemoryTest, ABusyServiceDelaysNoOther) {
  const auto first = ask(GetParam()), second = ask(GetParam());
  const Hoards other(memory_, gate_);
  bool is_admitted = false;
  clients_.spawn("other", [&] {
    RequestMemory::Account account(memory_);
    account.begin_request(other);
    is_admitted = memory_.admit_body(Hoards::kLarge) && memory_.try_add_read(Hoards::kLarge);
  });
  pass(1ms);
  EXPECT_TRUE(is_admitted);
}

using ClientBufferTest = RequestMemoryTest;

TEST_F(ClientBufferTest, ASteadyReaderIsNotCutOffAndAStalledOneIs) {
  network_.set_capacity(64 << 10);
  for (const char* const path : {"/download", "/answer"}) {
    const auto client = ask(path);
    for (int i = 0; i < 10; ++i) {
      ASSERT_FALSE(receive(*client, 64 << 10).ends_with("<reset>")) << path;
      pass(20s);
    }
    pass(20s);
    EXPECT_TRUE(receive(*client).ends_with("<reset>")) << path;
  }
}

TEST_F(ClientBufferTest, BytesKeepTheirOrderHoweverManyTheDiskTakes) {
  for (const std::size_t space : {0, 50'000, 400'000, 9'000'000}) {
    disk_.space_left = space;
    Bytes put, taken;
    bool had_room = true;
    clients_.spawn("buffers", [&] {
      ClientBuffer first(&memory_), second(&memory_), buffer(&memory_);
      CHECK(first.try_append(Bytes(200'000, 'x')) && second.try_append(Bytes(200'000, 'x')));
      for (std::size_t i = 1; i < 40; ++i) {
        const Bytes piece(i * i * 50, static_cast<char>(i));
        put += piece;
        had_room = buffer.try_append(piece) && had_room;
        if (i % 7 == 0) taken += *buffer.take_some();
      }
      taken += *buffer.take_all();
    });
    pass(1ms);
    EXPECT_TRUE(!put.empty() && taken == put) << space;
    EXPECT_EQ(had_room, space > put.size());
  }
}

}  // namespace
}  // namespace keelson::api
