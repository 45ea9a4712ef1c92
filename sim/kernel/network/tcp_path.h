// TcpPath: what carries one TCP connection, as one of its two sockets sees it. A path reports to
// its socket by the socket's on_...() methods. Destroying it leaves what was sent on its way.
#pragma once

#include <memory>
#include <utility>

#include "core/base/bytes.h"
#include "core/base/check.h"
#include "sim/network/sim_connection.h"

namespace keelson::packaged {

class NameServer;
class TcpSocket;

class TcpPath {
 public:
  virtual ~TcpPath() = default;

  // The bytes that were sent and still take room in the send buffer.
  virtual std::size_t unsent_size() const = 0;
  // Returns false if the last byte should have been marked as urgent, and was not.
  virtual bool send(BytesView bytes, bool is_urgent) = 0;
  // Sends the end of the stream after all bytes.
  virtual void finish() = 0;
  // Sends a reset.
  virtual void abort() = 0;
  // The socket has room for more bytes.
  virtual void on_read() = 0;
  virtual sim::SimConnection::Probe probe() = 0;
  // Returns true while Linux would be sending something again and again.
  virtual bool is_retransmitting() = 0;
  // The socket's TCP_USER_TIMEOUT has changed.
  virtual void on_user_timeout() = 0;
};

// The two ends of a connection within one machine. Everything arrives at once.
std::pair<std::unique_ptr<TcpPath>, std::unique_ptr<TcpPath>> make_loopback_paths(
    TcpSocket& first, TcpSocket& second);

// A connection to the name server of a container, which answers at once.
std::unique_ptr<TcpPath> make_name_server_path(TcpSocket& socket, NameServer& server);

// One end of a connection in the simulated network.
std::unique_ptr<TcpPath> make_wire_path(TcpSocket& socket, Scheduler& scheduler,
                                        std::unique_ptr<sim::SimConnection> connection);

// ByteQueue: bytes that are appended at one end and consumed at the other.
class ByteQueue {
 public:
  BytesView view() const { return BytesView(bytes_).substr(begin_); }
  std::size_t size() const { return bytes_.size() - begin_; }
  bool empty() const { return size() == 0; }

  void append(BytesView bytes) { bytes_ += bytes; }
  void consume(std::size_t count) {
    KEELSON_CHECK(count <= size());
    begin_ += count;
    if (begin_ < size()) return;  // Moving the rest only now keeps the cost linear.
    bytes_.erase(0, begin_);
    begin_ = 0;
  }

 private:
  Bytes bytes_;
  std::size_t begin_ = 0;
};

}  // namespace keelson::packaged
