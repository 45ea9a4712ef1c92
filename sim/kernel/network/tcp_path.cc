#include "sim/kernel/network/tcp_path.h"

#include <algorithm>

#include "core/base/check.h"
#include "sim/kernel/network/name_server.h"
#include "sim/kernel/network/tcp_socket.h"

namespace keelson::packaged {

namespace {

// Linux retransmits this long by default, with tcp_retries2 = 15. For a closed socket it gives up
// after eight tries. The first pause is 200 ms, and it doubles up to 120 s.
constexpr Duration kRetransmitsFor = std::chrono::milliseconds(924'600);
constexpr Duration kOrphanRetransmitsFor = std::chrono::milliseconds(102'200);

// The receiver holds all bytes. Those beyond its buffer count in the sender's.
class LoopbackPath : public TcpPath {
 public:
  explicit LoopbackPath(TcpSocket& socket) : socket_(socket) {}
  ~LoopbackPath() override {
    if (other_ != nullptr) other_->other_ = nullptr;
  }

  void join(LoopbackPath& other) {
    CHECK(other_ == nullptr && other.other_ == nullptr);
    other_ = &other;
    other.other_ = this;
  }

  std::size_t unsent_size() const override {
    return other_ == nullptr ? 0 : other_->socket_.excess_size();
  }
  bool send(BytesView bytes, bool is_urgent) override {
    if (other_ == nullptr) {
      socket_.on_reset();
    } else {
      other_->socket_.on_bytes(bytes, is_urgent);
    }
    return true;
  }
  void finish() override {
    if (other_ != nullptr) other_->socket_.on_finish();
  }
  void abort() override {
    if (other_ != nullptr) other_->socket_.on_reset();
  }
  void on_read() override {
    if (other_ != nullptr) other_->socket_.on_room();
  }
  sim::SimConnection::Probe probe() override { return sim::SimConnection::Probe::answer; }
  bool is_retransmitting() override { return false; }
  void on_user_timeout() override {}

 private:
  TcpSocket& socket_;
  LoopbackPath* other_ = nullptr;  // Null after the other socket has let go.
};

class NameServerPath : public TcpPath {
 public:
  NameServerPath(TcpSocket& socket, NameServer& server) : socket_(socket), server_(server) {}

  std::size_t unsent_size() const override { return socket_.excess_size(); }
  bool send(BytesView bytes, bool is_urgent) override {
    unanswered_ += bytes;
    const Bytes answers = server_.answer_stream(unanswered_);
    if (!answers.empty()) socket_.on_bytes(answers, false);
    return !is_urgent;
  }
  void finish() override { socket_.on_finish(); }
  void abort() override {}
  void on_read() override { socket_.on_room(); }
  sim::SimConnection::Probe probe() override { return sim::SimConnection::Probe::answer; }
  bool is_retransmitting() override { return false; }
  void on_user_timeout() override {}

 private:
  TcpSocket& socket_;
  NameServer& server_;
  Bytes unanswered_;
};

// It needs no fiber: the network calls it, as an interrupt calls a real kernel.
class WirePath : public TcpPath {
 public:
  WirePath(TcpSocket& socket, Scheduler& scheduler, std::unique_ptr<sim::SimConnection> connection)
      : socket_(socket), scheduler_(scheduler), connection_(std::move(connection)) {
    connection_->set_on_change([this] { on_change(); });
    retransmit_for(kRetransmitsFor);
  }

  // The machine sends the rest, even after the last of its programs has ended.
  ~WirePath() override {
    connection_->set_on_change({});
    retransmit_for(kOrphanRetransmitsFor);
    if (unsent_.empty() || connection_->is_broken() || scheduler_.is_halted()) return;
    const Deadline deadline = Deadline::in(scheduler_.clock(), std::chrono::minutes(5));
    scheduler_.spawn("closed socket", [connection = std::shared_ptr(std::move(connection_)),
                                       rest = Bytes(unsent_.view()), deadline] {
      if (!connection->write(rest, deadline)) connection->reset();
    });
  }

  std::size_t unsent_size() const override { return unsent_.size(); }
  bool send(BytesView bytes, bool is_urgent) override {
    CHECK(!is_finished_);
    unsent_.append(bytes);
    flush();
    return !is_urgent;
  }
  void finish() override {
    is_finished_ = true;
    flush();
  }
  void abort() override { connection_->reset(); }
  void on_read() override { pull(); }
  sim::SimConnection::Probe probe() override { return connection_->probe(); }
  bool is_retransmitting() override { return connection_->is_stalled(); }
  void on_user_timeout() override { retransmit_for(kRetransmitsFor); }

 private:
  void retransmit_for(Duration by_default) {
    if (!connection_->is_broken()) {
      connection_->set_give_up_after(socket_.user_timeout().value_or(by_default));
    }
  }

  void on_change() {
    if (!connection_->is_broken() && connection_->is_open()) socket_.on_opened();
    flush();
    pull();
    socket_.on_room();
  }

  void flush() {
    while (!connection_->is_broken() && !unsent_.empty()) {
      const BytesView some = unsent_.view().substr(0, connection_->writable_size());
      if (some.empty()) return;
      const auto written = connection_->write(some, Deadline::never());
      CHECK(written.has_value());
      unsent_.consume(some.size());
    }
    if (is_finished_) connection_->shutdown_write();
  }

  void pull() {
    Bytes bytes;
    while (!connection_->is_broken() && connection_->readable_size() > 0) {
      bytes.resize(std::min(connection_->readable_size(), socket_.receive_room()));
      if (bytes.empty()) return;
      const auto size = connection_->read(bytes, Deadline::never());
      CHECK(size.has_value());
      socket_.on_bytes(BytesView(bytes).substr(0, *size), false);
    }
    if (connection_->has_timed_out()) {
      socket_.fail(ETIMEDOUT);
    } else if (connection_->is_broken()) {
      socket_.on_reset();
    } else if (connection_->has_ended()) {
      socket_.on_finish();
    }
  }

  TcpSocket& socket_;
  Scheduler& scheduler_;
  std::unique_ptr<sim::SimConnection> connection_;
  ByteQueue unsent_;
  bool is_finished_ = false;
};

}  // namespace

std::pair<std::unique_ptr<TcpPath>, std::unique_ptr<TcpPath>> make_loopback_paths(
    TcpSocket& first, TcpSocket& second) {
  auto one = std::make_unique<LoopbackPath>(first);
  auto other = std::make_unique<LoopbackPath>(second);
  one->join(*other);
  return {std::move(one), std::move(other)};
}

std::unique_ptr<TcpPath> make_name_server_path(TcpSocket& socket, NameServer& server) {
  return std::make_unique<NameServerPath>(socket, server);
}

std::unique_ptr<TcpPath> make_wire_path(TcpSocket& socket, Scheduler& scheduler,
                                        std::unique_ptr<sim::SimConnection> connection) {
  CHECK(connection != nullptr);
  return std::make_unique<WirePath>(socket, scheduler, std::move(connection));
}

}  // namespace keelson::packaged
