#include "core/http/request_memory.h"

#include "tests/core/http/http_world.h"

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
    if (request.raw_path == "/download") {
      return {.source = std::make_unique<BytesSource>(Bytes(2 << 20, 'x'))};
    }
    if (request.raw_path == "/read" && !memory_.try_add_read(kLarge) &&
        !memory_.admit_read(deadline)) {
      return {.status = 503};
    }
    while (request.body_source != nullptr) {
      const auto piece = request.body_source->next(Deadline::never());
      if (!piece) return {.status = 400};
      if (piece->empty()) break;
    }
    (void)gate_.wait(Deadline::never());
    return {};
  }

 private:
  RequestMemory& memory_;
  Event& gate_;
};

class RequestMemoryTest : public HttpWorld, public testing::WithParamInterface<const char*> {
 protected:
  RequestMemoryTest() { CHECK(server_.start("server")); }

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

  RequestMemory memory_{scheduler_, metrics_, Hoards::kLarge};  // Two requests fill it.
  Event gate_{scheduler_};
  Hoards handler_{memory_, gate_};
  HttpServer server_{clock_,   scheduler_,
                     network_, handler_,
                     metrics_, {.listener = "test", .handle_time = 20s, .memory = &memory_}};
};
INSTANTIATE_TEST_SUITE_P(Kinds, RequestMemoryTest,
                         testing::Values("/upload", "/whole", "/read", "/download"));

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

TEST_P(RequestMemoryTest, ABodyThatIsOnlyAnnouncedHoldsNothing) {
  gate_.set();
  const auto first = ask("/upload", 1000), second = ask("/whole", 1000);
  EXPECT_EQ(status_of(*ask(GetParam())), "HTTP/1.1 200 OK");
}

}  // namespace
}  // namespace keelson::api
