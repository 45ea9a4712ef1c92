// TcpSocket: a socket of TCP. It has the states of Linux, without those that only wait for an
// acknowledgement.
#pragma once

#include <deque>
#include <memory>
#include <optional>

#include "sim/kernel/network/inet_socket.h"
#include "sim/kernel/network/tcp_path.h"

namespace keelson::packaged {

class Tcp;

class TcpSocket : public InetSocket {
 public:
  TcpSocket(Kernel& kernel, int family, uid_t its_owner);
  ~TcpSocket() override;

  Outcome connect(Thread& thread, BytesView name) override;
  Outcome listen(Thread& thread, std::size_t backlog) override;
  Outcome accept(std::shared_ptr<Socket>& accepted) override;
  Outcome shutdown(bool reading, bool writing) override;
  Outcome send(Thread& thread, SocketMessage& message) override;
  Outcome receive(Thread& thread, SocketMessage& message) override;
  Outcome set_option(Thread& thread, int level, int name, BytesView value) override;
  Outcome get_option(int level, int name, Bytes& value) override;
  Outcome ioctl(Thread& thread, std::uint64_t request, std::uint64_t argument) override;
  bool has_peer() const override;
  bool is_listening() const override;
  std::size_t unread_size() const override;
  std::size_t unsent_size() const override;
  std::uint32_t ready() const override;
  int state() const override { return state_; }

  // --- for Tcp ---

  bool is_backlog_full() const { return unaccepted_.size() > backlog_; }
  // Queues a connected socket for accept(). The caller gives it a path at once.
  TcpSocket& add_unaccepted(const IpEndpoint& its_local, const IpEndpoint& its_remote);
  void use_path(std::unique_ptr<TcpPath> path);
  void on_timer();

  // --- for its path, which none of them destroys. Those that do not fit the state do nothing ---

  void on_opened();
  void on_bytes(BytesView bytes, bool is_urgent);
  void on_finish();
  void on_reset();
  void on_room();
  // Ends the connection with this error, and tells the peer nothing.
  void fail(int error);
  // How far the unread bytes are below the size of the receive buffer, or above it.
  std::size_t receive_room() const;
  std::size_t excess_size() const;
  // Returns TCP_USER_TIMEOUT, if it is set.
  std::optional<Duration> user_timeout() const;

 private:
  // What connect() has told the program so far, which may lag behind the state.
  enum class Phase : std::uint8_t { unconnected, connecting, connected };

  Outcome begin_connect(BytesView name);
  bool is_in_use(const IpEndpoint& from, const IpEndpoint& to) const;
  void try_to_open();
  void enter_closed();
  void abort();
  // Makes it a socket that has never listened or connected.
  void disconnect();
  void arm_timer();
  void keep_alive();
  void watch_unsent_bytes();
  void time_out();
  Bytes info() const;

  bool can_send() const;
  std::size_t send_capacity() const;
  bool has_send_room() const;
  Outcome send_some(SocketMessage& message);
  Outcome receive_some(SocketMessage& message);
  Outcome receive_urgent(SocketMessage& message);
  void consume(std::size_t size);

  Tcp& tcp_;
  int state_;
  Phase phase_ = Phase::unconnected;
  int tries_ = 0;  // Of opening, or of keepalive probes, without an answer.
  Instant last_heard_;
  // With TCP_USER_TIMEOUT: since when bytes wait for the peer's window, and none has left.
  std::optional<Instant> blocked_since_;
  std::size_t unsent_before_ = 0;

  std::size_t backlog_ = 0;
  std::deque<std::shared_ptr<TcpSocket>> unaccepted_;

  ByteQueue incoming_;
  bool has_ended_ = false;                // The peer has sent all that it will.
  std::optional<std::size_t> urgent_at_;  // The place of the urgent byte in `incoming_`.
  bool is_urgent_unread_ = false;
  // A writer has found no room. Only then is free room an event, as on Linux.
  mutable bool wants_room_ = false;
  std::unique_ptr<TcpPath> path_;
};

}  // namespace keelson::packaged
