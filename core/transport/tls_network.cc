// Tested by tests/real/console/console_test.py and https_test.py.
#include "core/transport/tls_network.h"

#include <optional>
#include <utility>

namespace keelson::raft {

namespace {

// A stream that becomes a TLS connection with its first octet.
class LateTls : public Connection {
 public:
  LateTls(TlsNetwork& network, std::unique_ptr<Connection> stream)
      : network_(network), peer_(stream->peer()), connection_(std::move(stream)) {}

  Result<std::size_t> read(std::span<char> into, Deadline deadline) override {
    TRY(secure(deadline));
    return connection_->read(into, deadline);
  }
  Result<void> write(BytesView bytes, Deadline deadline) override {
    TRY(secure(deadline));
    return connection_->write(bytes, deadline);
  }
  void shutdown_write() override {
    if (connection_) connection_->shutdown_write();
  }
  void reset() override {
    if (connection_) connection_->reset();
  }
  void set_on_break(std::function<void()> on_break) override {
    if (connection_) connection_->set_on_break(std::move(on_break));
  }
  Address peer() const override { return peer_; }
  std::string_view version() const { return version_; }

 private:
  // While hands are shaken the stream belongs to that: a fiber that is killed there takes it along.
  Result<void> secure(Deadline deadline) {
    if (!version_.empty()) return {};
    if (!connection_) return Error{ErrorCode::connection_lost, "there was no TLS handshake"};
    TRY(auto secured, network_.secure(std::move(connection_), deadline));
    version_ = secured->version();
    connection_ = std::move(secured);
    return {};
  }

  TlsNetwork& network_;
  const Address peer_;
  std::unique_ptr<Connection> connection_;  // Null after a handshake that failed.
  std::string_view version_;                // Empty before the handshake.
};

class TlsListener : public Listener {
 public:
  TlsListener(TlsNetwork& network, std::unique_ptr<Listener> listener)
      : network_(network), listener_(std::move(listener)) {}

  Result<std::unique_ptr<Connection>> accept(Deadline deadline) override {
    TRY(auto stream, listener_->accept(deadline));
    return std::unique_ptr<Connection>(std::make_unique<LateTls>(network_, std::move(stream)));
  }
  Address address() const override { return listener_->address(); }

 private:
  TlsNetwork& network_;
  const std::unique_ptr<Listener> listener_;
};

}  // namespace

std::string_view TlsNetwork::version_of(const Connection& connection) {
  const auto* const tls = dynamic_cast<const LateTls*>(&connection);
  return tls == nullptr ? std::string_view() : tls->version();
}

Result<void> TlsNetwork::take_certificate() {
  if (context_ != nullptr && material_ == taken_) return {};
  TRY(auto made, TlsContext::make_for_server(material_, clock_, "tls-"));
  if (context_ == nullptr) {
    context_ = std::move(made);
  } else {
    context_->renew(*made);  // A handshake that is under way still uses this object.
  }
  taken_ = material_;
  return {};
}

Result<std::unique_ptr<Listener>> TlsNetwork::listen(const Address& address) {
  TRY(take_certificate());
  TRY(auto listener, network_.listen(address));
  return std::unique_ptr<Listener>(std::make_unique<TlsListener>(*this, std::move(listener)));
}

Result<std::unique_ptr<Connection>> TlsNetwork::connect(const Address& address, Deadline deadline) {
  return network_.connect(address, deadline);
}

Result<std::unique_ptr<TlsConnection>> TlsNetwork::secure(std::unique_ptr<Connection> stream,
                                                          Deadline deadline) {
  TRY(take_certificate());
  return context_->accept(std::move(stream), deadline);
}

}  // namespace keelson::raft
