// One end of a TCP connection on a reactor: what SocketNetwork connects and accepts.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <span>

#include "core/runtime/network.h"
#include "core/runtime/sync.h"
#include "net/socket.h"
#include "net/socket_address.h"

namespace keelson {

class SocketConnection final : public Connection,
                               private Reactor::Watcher,
                               private SocketBatch::Caller {
 public:
  // `progress`, which may be null, is notified as well until the connection is there.
  SocketConnection(Reactor& reactor, Scheduler& scheduler, Socket socket, SocketAddress peer,
                   WaitQueue* progress = nullptr);
  ~SocketConnection() override;

  Result<std::size_t> read(std::span<char> into, Deadline deadline) override;
  Result<void> write(BytesView bytes, Deadline deadline) override;
  void shutdown_write() override;
  void reset() override;
  void set_on_break(std::function<void()> on_break) override;
  Address peer() const override { return print_address(peer_); }

  // Keeps the object alive for as long as this connection.
  void hold(std::shared_ptr<const void> object) { held_ = std::move(object); }

  // How the connection that was begun has come out; nothing while it is under way.
  std::optional<Result<void>> outcome_of_connect();

 private:
  class BatchedSend;

  void on_events(std::uint32_t events) override;
  BytesView unsent() override;
  void on_sent(std::size_t count, int error) override;
  void on_received(BytesView bytes, int error) override;
  std::size_t take_read_ahead(std::span<char> into);
  std::size_t send_in_batch(BytesView bytes);
  bool may_go_on();
  void mark_broken(int error);

  Reactor& reactor_;
  Socket socket_;
  const SocketAddress peer_;
  WaitQueue readable_;
  WaitQueue writable_;

  WaitQueue* progress_;  // Null once the attempt to connect is over.
  bool is_writable_or_broken_ = false;

  TurnBudget budget_;
  bool may_have_input_ = true;  // False while the next bytes will be reported by an event.
  bool end_is_near_ = false;    // The peer has closed its half, or worse.
  bool write_is_shut_ = false;

  // A batch receives into this buffer, not the reader's: the reader may be killed before it runs.
  Bytes read_ahead_;
  bool reads_little_ = true;  // The last read would have fitted into a batch.
  bool receive_is_queued_ = false;
  BatchedSend* batched_send_ = nullptr;  // Is set while the writer waits for the batch.

  std::optional<int> broken_by_;  // The errno that broke the stream.
  bool break_is_told_ = false;
  std::function<void()> on_break_;
  std::shared_ptr<const void> held_;
};

// Returns the next connection of a listening socket, or a closed socket if none waits. Errors:
// io_error (out of descriptors or memory).
Result<Socket> accept_socket(const Socket& listening, SocketAddress& peer);

// The attempt failed with this errno.
Error cannot_connect(const SocketAddress& where, int error);

}  // namespace keelson
