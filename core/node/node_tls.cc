// A node checks its certificates at the start, and replaces them at a reload.
// Tested by tests/real/access/https_test.py.
#include <utility>

#include "core/node/node.h"

namespace keelson {

namespace {

// Checks that a listener that shows `used` can go on with `renewed`. `flag` is the prefix of the
// flags that name the files.
Result<void> check_renewal(const raft::TlsMaterial& used, const raft::TlsMaterial& renewed,
                           const std::string& flag, const Clock& clock) {
  if (renewed.empty() != used.empty()) {
    return wrong(
        flag + "cert",
        "a reload can replace certificates, but cannot turn TLS on or off: restart the node");
  }
  if (renewed != used) TRY(raft::TlsContext::make_for_server(renewed, clock, flag));
  return {};
}

}  // namespace

Result<void> Node::open_tls() {
  // A bad certificate is reported now, because the listeners may open only after a long wait.
  if (!config_.tls.empty()) TRY(raft::TlsContext::make_for_server(config_.tls, env_.clock, "tls-"));
  if (!admin_keys_.tls.empty()) {
    TRY(raft::TlsContext::make_for_server(admin_keys_.tls, env_.clock, "admin-tls-"));
  }
  if (config_.peer_tls.empty()) return {};
  TRY(tls_, raft::TlsContext::make(config_.peer_tls, env_.clock));
  return {};
}

Result<void> Node::renew_peer_tls(const raft::TlsMaterial& peer_tls) {
  if (peer_tls.empty() != (tls_ == nullptr)) {
    return wrong(
        "peer-cert",
        "a reload can replace certificates, but cannot turn TLS on or off: restart the node");
  }
  if (tls_ == nullptr) return {};
  TRY(const auto renewed, raft::TlsContext::make(peer_tls, env_.clock));
  tls_->renew(*renewed);
  peer_certificate_ = peer_tls.certificate;
  return {};
}

Result<void> Node::renew_tls(const raft::TlsMaterial& tls) {
  TRY(check_renewal(listener_tls_, tls, "tls-", env_.clock));
  listener_tls_ = tls;
  return {};
}

Result<void> Node::renew_admin(AdminKeys keys) {
  Result<void> taken = check_renewal(admin_keys_.tls, keys.tls, "admin-tls-", env_.clock);
  if (!taken) keys.tls = admin_keys_.tls;
  admin_keys_ = std::move(keys);
  return taken;
}

}  // namespace keelson
