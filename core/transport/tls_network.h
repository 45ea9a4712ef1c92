// TlsNetwork: a network whose listeners speak TLS 1.2 or newer. Clients show no certificate: they
// prove who they are by what they send.
//
// The handshake is made by whoever reads first, so that a client which is slow with it holds up
// nobody but itself.
#pragma once

#include <memory>

#include "core/runtime/network.h"
#include "core/transport/peer_tls.h"

namespace keelson::raft {

class TlsNetwork : public Network {
 public:
  // The references outlive this object. `material` may change at any time: connections that begin
  // later get the new certificate. REQUIRES: a new certificate comes with its key.
  TlsNetwork(Network& network, const Clock& clock, const TlsMaterial& material)
      : network_(network), clock_(clock), material_(material) {}

  // Returns "1.2" or "1.3" for a connection of such a network after its handshake, else "".
  static std::string_view version_of(const Connection& connection);

  // Errors: also those of the certificate and its key.
  Result<std::unique_ptr<Listener>> listen(const Address& address) override;
  // In plain text, as the network beneath.
  Result<std::unique_ptr<Connection>> connect(const Address& address, Deadline deadline) override;

  // The server's part. Suspends. Errors: those of TlsContext::accept().
  Result<std::unique_ptr<TlsConnection>> secure(std::unique_ptr<Connection> stream,
                                                Deadline deadline);

 private:
  Result<void> take_certificate();

  Network& network_;
  const Clock& clock_;
  const TlsMaterial& material_;
  TlsMaterial taken_;  // The certificate and key in context_.
  std::unique_ptr<TlsContext> context_;
};

}  // namespace keelson::raft
