// TlsStream: OpenSSL over memory, on any Connection. Whom it trusts is said by the SSL_CTX it is
// made of, and by what its owner sets on ssl() before the handshake.
#pragma once

#include <memory>
#include <string>

#include "core/transport/peer_tls.h"

// SSL, SSL_CTX and BIO, as OpenSSL names them.
struct ssl_st;
struct ssl_ctx_st;
struct bio_st;

namespace keelson::raft {

// What OpenSSL says of the latest failure, which it then forgets.
std::string tls_reason();

// The SSL never suspends: it reads from one memory and writes to another, and the fiber that called
// moves octets between those and the stream. So a fiber that reads and one that writes share it.
class TlsStream : public TlsConnection {
 public:
  // `context` outlives this object.
  TlsStream(ssl_ctx_st* context, std::unique_ptr<Connection> stream);

  ssl_st* ssl() { return ssl_.get(); }

  // REQUIRES: SSL_set_connect_state() or SSL_set_accept_state() was called. Errors:
  // invalid_argument (one side refuses the other), connection_lost, timed_out.
  Result<void> shake_hands(Deadline deadline);

  Result<std::size_t> read(std::span<char> into, Deadline deadline) override;
  Result<void> write(BytesView bytes, Deadline deadline) override;
  void shutdown_write() override { stream_->shutdown_write(); }
  void reset() override { stream_->reset(); }
  void set_on_break(std::function<void()> on_break) override {
    stream_->set_on_break(std::move(on_break));
  }
  Address peer() const override { return stream_->peer(); }
  bool certifies(NodeId id) const override;
  std::string_view version() const override;

 private:
  struct FreeSsl {
    void operator()(ssl_st* ssl) const;
  };

  Error refusal(const std::string& said) const;
  Result<void> flush(Deadline deadline);
  Result<std::size_t> fill(Deadline deadline);

  const std::unique_ptr<Connection> stream_;
  const std::unique_ptr<ssl_st, FreeSsl> ssl_;
  bio_st* from_stream_ = nullptr;
  bio_st* to_stream_ = nullptr;
};

}  // namespace keelson::raft
