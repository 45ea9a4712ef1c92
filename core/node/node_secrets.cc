// A node checks its secrets and certificates at the start, and replaces them at a reload.
// Tested by tests/real/access/https_test.py and tests/real/access/test_secrets.py.
#include <utility>

#include "core/node/key_requirement.h"
#include "core/node/node.h"
#include "core/node/siblings.h"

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

std::vector<Bytes> all_secrets(const Bytes& first, std::vector<Bytes> others) {
  if (first.empty()) return {};
  others.insert(others.begin(), first);
  return others;
}

Error cannot_switch(std::string_view flag) {
  return wrong(flag,
               "a reload can replace secrets, but cannot turn authentication on or off: restart "
               "the node");
}

}  // namespace

Result<void> Node::open_secrets() {
  credentials_ = config_.credentials;
  admin_tokens_ = all_secrets(config_.admin_token, config_.other_admin_tokens);
  peer_authorities_ = config_.peer_tls.authorities;
  // A bad certificate is reported now, because the listeners may open only after a long wait.
  if (!config_.tls.empty()) TRY(raft::TlsContext::make_for_server(config_.tls, env_.clock, "tls-"));
  if (!admin_keys_.tls.empty()) {
    TRY(raft::TlsContext::make_for_server(admin_keys_.tls, env_.clock, "admin-tls-"));
  }
  if (config_.peer_tls.empty()) return {};
  TRY(tls_, raft::TlsContext::make(config_.peer_tls, env_.clock));
  return {};
}

Result<void> Node::open_key_requirement(Deadline deadline) {
  key_requirement_ = std::make_unique<KeyRequirement>(env_, config_, *transport_);
  return key_requirement_->open(deadline);
}

void Node::enforce_key_requirement() {
  key_requirement_->start(*raft_, [this] {
    siblings_->withdraw();
    // A request that came before the first peer did is waiting for a leader, and would be served.
    if (listeners_ != nullptr) listeners_->cut_requests();
  });
}

std::vector<Error> Node::reload(const NodeConfig& renewed) {
  std::vector<Error> errors;
  const auto note = [&errors](const std::string& what, const Result<void>& taken) {
    if (taken) return;
    errors.push_back(
        {taken.error().code, "keeping the old " + what + ": " + taken.error().message});
  };
  note("keys", renew_credentials(renewed.credentials));
  note("token", renew_admin_tokens(all_secrets(renewed.admin_token, renewed.other_admin_tokens)));
  note("secret", renew_peer_secrets(all_secrets(renewed.peer_secret, renewed.other_peer_secrets)));
  note("certificate", renew_peer_tls(renewed.peer_tls));
  note("certificate", renew_admin(renewed.admin_keys));
  note("certificate", renew_tls(renewed.tls));
  return errors;
}

Result<void> Node::renew(const api::Credentials& credentials, const raft::TlsMaterial& peer_tls) {
  Result<void> taken = renew_credentials(credentials);
  TRY(renew_peer_tls(peer_tls));
  return taken;
}

Result<void> Node::renew_credentials(const api::Credentials& credentials) {
  if (credentials.empty() != credentials_.empty()) return cannot_switch("credentials");
  credentials_ = credentials;
  return {};
}

Result<void> Node::renew_admin_tokens(std::vector<Bytes> tokens) {
  if (tokens.empty() != admin_tokens_.empty()) return cannot_switch("admin-token-file");
  admin_tokens_ = std::move(tokens);
  return {};
}

Result<void> Node::renew_peer_secrets(std::vector<Bytes> secrets) {
  if (secrets.empty() != config_.peer_secret.empty()) return cannot_switch("peer-secret-file");
  transport_->renew_secrets(std::move(secrets));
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
  if (peer_authorities_ != peer_tls.authorities) transport_->renew_sessions();
  peer_authorities_ = peer_tls.authorities;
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
