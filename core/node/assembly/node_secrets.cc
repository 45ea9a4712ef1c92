// Tested by tests/real/access/https_test.py and tests/real/access/test_secrets.py.
#include "core/node/assembly/node_secrets.h"

#include <set>
#include <utility>

#include "core/digest/digest.h"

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

void note_credentials(SecretWatch& watch, const api::Credentials& credentials) {
  std::set<Bytes> keys;
  for (const auto& [id, secret] : credentials.secrets()) keys.insert(sha256(id) + secret);
  watch.note_accepted("--credentials", keys);
}

void note_tokens(SecretWatch& watch, const std::vector<Bytes>& tokens) {
  watch.note_accepted("--admin-token-file", {tokens.begin(), tokens.end()});
}

void note_peer_secrets(SecretWatch& watch, const std::vector<Bytes>& secrets) {
  watch.note_accepted("--peer-secret-file", {secrets.begin(), secrets.end()});
}

void note_admin_keys(SecretWatch& watch, const AdminKeys& keys) {
  std::set<Bytes> operators, session_keys;
  for (const auto& [id, entry] : keys.operators) {
    operators.insert(sha256(id) + static_cast<char>(entry.role) + entry.secret_key);
  }
  if (!operators.empty()) session_keys = {keys.session_key, keys.previous_session_key};
  session_keys.erase(Bytes());
  watch.note_accepted("--admin-credentials", operators);
  watch.note_accepted("--admin-session-key-file", session_keys);
}

// Files with the same certificates may differ in their order, comments and line ends.
void note_authorities(SecretWatch& watch, std::string pem) {
  std::erase_if(pem, [](char c) { return c == '\r' || c == '\n' || c == ' '; });
  std::set<Bytes> certificates;
  for (auto at = pem.find("-----BEGIN"); at != pem.npos; at = pem.find("-----BEGIN", at + 1)) {
    certificates.insert(pem.substr(at, pem.find("-----END", at) - at));
  }
  watch.note_accepted("--peer-ca", certificates);
}

}  // namespace

NodeSecrets::NodeSecrets(const Clock& clock, const NodeConfig& config)
    : clock_(clock),
      config_(config),
      credentials_(config.credentials),
      admin_tokens_(all_secrets(config.admin_token, config.other_admin_tokens)),
      admin_keys_(config.admin_keys),
      listener_tls_(config.tls),
      peer_certificate_(config.peer_tls.certificate),
      peer_authorities_(config.peer_tls.authorities) {}

Result<void> NodeSecrets::open() {
  // A bad certificate is reported now, because the listeners may open only after a long wait.
  if (!config_.tls.empty()) TRY(raft::TlsContext::make_for_server(config_.tls, clock_, "tls-"));
  if (!admin_keys_.tls.empty()) {
    TRY(raft::TlsContext::make_for_server(admin_keys_.tls, clock_, "admin-tls-"));
  }
  if (config_.peer_tls.empty()) return {};
  TRY(tls_, raft::TlsContext::make(config_.peer_tls, clock_));
  return {};
}

void NodeSecrets::connect(raft::Transport& transport, SecretWatch& watch) {
  transport_ = &transport;
  secret_watch_ = &watch;
  note_credentials(*secret_watch_, credentials_);
  note_tokens(*secret_watch_, admin_tokens_);
  note_peer_secrets(*secret_watch_, all_secrets(config_.peer_secret, config_.other_peer_secrets));
  note_admin_keys(*secret_watch_, admin_keys_);
  note_authorities(*secret_watch_, peer_authorities_);
}

std::vector<Error> NodeSecrets::reload(const NodeConfig& renewed) {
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
  secret_watch_->note_reload(!errors.empty());
  return errors;
}

Result<void> NodeSecrets::renew(const api::Credentials& credentials,
                                const raft::TlsMaterial& peer_tls) {
  Result<void> taken = renew_credentials(credentials);
  TRY(renew_peer_tls(peer_tls));
  return taken;
}

Result<void> NodeSecrets::renew_credentials(const api::Credentials& credentials) {
  if (credentials.empty() != credentials_.empty()) return cannot_switch("credentials");
  credentials_ = credentials;
  if (secret_watch_ != nullptr) note_credentials(*secret_watch_, credentials_);
  return {};
}

Result<void> NodeSecrets::renew_admin_tokens(std::vector<Bytes> tokens) {
  if (tokens.empty() != admin_tokens_.empty()) return cannot_switch("admin-token-file");
  admin_tokens_ = std::move(tokens);
  note_tokens(*secret_watch_, admin_tokens_);
  return {};
}

Result<void> NodeSecrets::renew_peer_secrets(std::vector<Bytes> secrets) {
  if (secrets.empty() != config_.peer_secret.empty()) return cannot_switch("peer-secret-file");
  note_peer_secrets(*secret_watch_, secrets);
  transport_->renew_secrets(std::move(secrets));
  return {};
}

Result<void> NodeSecrets::renew_peer_tls(const raft::TlsMaterial& peer_tls) {
  if (peer_tls.empty() != (tls_ == nullptr)) {
    return wrong(
        "peer-cert",
        "a reload can replace certificates, but cannot turn TLS on or off: restart the node");
  }
  if (tls_ == nullptr) return {};
  TRY(const auto renewed, raft::TlsContext::make(peer_tls, clock_));
  tls_->renew(*renewed);
  peer_certificate_ = peer_tls.certificate;
  if (peer_authorities_ != peer_tls.authorities) transport_->renew_sessions();
  peer_authorities_ = peer_tls.authorities;
  note_authorities(*secret_watch_, peer_authorities_);
  return {};
}

Result<void> NodeSecrets::renew_tls(const raft::TlsMaterial& tls) {
  TRY(check_renewal(listener_tls_, tls, "tls-", clock_));
  listener_tls_ = tls;
  return {};
}

Result<void> NodeSecrets::renew_admin(AdminKeys keys) {
  Result<void> taken = check_renewal(admin_keys_.tls, keys.tls, "admin-tls-", clock_);
  if (!taken) keys.tls = admin_keys_.tls;
  admin_keys_ = std::move(keys);
  if (secret_watch_ != nullptr) note_admin_keys(*secret_watch_, admin_keys_);
  return taken;
}

}  // namespace keelson
