// NodeSecrets: the secrets and certificates that are in force. It checks them at the start, and
// replaces them at a reload. node.h describes the functions that Node passes on.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "core/node/node_config.h"
#include "core/node/secret_watch.h"
#include "core/transport/transport.h"

namespace keelson {

class NodeSecrets {
 public:
  // The references outlive this object. `clock` is the machine's: the majority's date needs a
  // session, so no session may need that date.
  NodeSecrets(const Clock& clock, const NodeConfig& config);

  // Errors: invalid_argument (a certificate cannot be used).
  Result<void> open();
  // Both learn of each renewal, so they must live whenever one happens.
  void connect(raft::Transport& transport, SecretWatch& watch);

  std::vector<Error> reload(const NodeConfig& renewed);
  Result<void> renew(const api::Credentials& credentials, const raft::TlsMaterial& peer_tls);
  Result<void> renew_admin(AdminKeys keys);
  Result<void> renew_tls(const raft::TlsMaterial& tls);

  // A renewal changes these in place. The pointers are null if the node has no such secret.
  const api::Credentials* credentials() const {
    return credentials_.empty() ? nullptr : &credentials_;
  }
  raft::TlsContext* peer_tls() const { return tls_.get(); }
  const std::string& peer_certificate() const { return peer_certificate_; }
  const raft::TlsMaterial& listener_tls() const { return listener_tls_; }
  const AdminKeys& admin_keys() const { return admin_keys_; }
  const std::vector<Bytes>& admin_tokens() const { return admin_tokens_; }

 private:
  Result<void> renew_credentials(const api::Credentials& credentials);
  Result<void> renew_admin_tokens(std::vector<Bytes> tokens);
  Result<void> renew_peer_secrets(std::vector<Bytes> secrets);
  Result<void> renew_peer_tls(const raft::TlsMaterial& peer_tls);

  const Clock& clock_;
  const NodeConfig& config_;
  api::Credentials credentials_;
  std::vector<Bytes> admin_tokens_;
  AdminKeys admin_keys_;
  raft::TlsMaterial listener_tls_;
  std::string peer_certificate_;
  std::string peer_authorities_;
  std::unique_ptr<raft::TlsContext> tls_;
  raft::Transport* transport_ = nullptr;
  SecretWatch* secret_watch_ = nullptr;
};

}  // namespace keelson
