// Tested by tests/real/console/console_test.py and tests/real/server/startup_test.py.
#include "tools/server/admin_options.h"

#include <fmt/format.h>

#include "core/base/text.h"
#include "core/base/toml.h"
#include "core/http/http.h"
#include "core/runtime/address.h"
#include "tools/server/serve_options.h"

namespace keelson::server {

namespace {

constexpr const char* kCredentials = "--admin-credentials";

Error wrong_flag(const std::string& flag, const std::string& what) {
  return {ErrorCode::invalid_argument, flag + ": " + what};
}

Error wrong_line(const toml::source_region& where, const std::string& what) {
  return wrong_flag(kCredentials, fmt::format("line {}: {}", where.begin.line, what));
}

Result<std::string> text_of(const toml::table& table, std::string_view field) {
  const auto text = table[field].value<std::string>();
  if (!text || text->empty()) {
    return wrong_line(table.source(), fmt::format("{} is missing or is not a string", field));
  }
  return *text;
}

Result<void> add_operator(const toml::table& table, AdminKeys& keys) {
  for (const auto& [field, value] : table) {
    if (field != "access_key" && field != "secret_key" && field != "role") {
      return wrong_line(value.source(), "unknown field " + std::string(field.str()));
    }
  }
  TRY(const std::string access_key, text_of(table, "access_key"));
  TRY(std::string secret_key, text_of(table, "secret_key"));
  TRY(const std::string role, text_of(table, "role"));
  if (role != "full" && role != "read_only") {
    return wrong_line(table.source(), fmt::format("role '{}' is neither full nor read_only", role));
  }
  const AdminRole meant = role == "full" ? AdminRole::full : AdminRole::read_only;
  const auto [known, is_new] =
      keys.operators.try_emplace(access_key, AdminOperator{std::move(secret_key), meant});
  if (is_new) return {};
  return wrong_line(table.source(),
                    known->second.role == meant
                        ? fmt::format("access_key {} occurs twice", access_key)
                        : fmt::format("access_key {} has both roles: remove one", access_key));
}

Result<AdminKeys> parse_operators(const std::string& text) {
  const toml::parse_result parsed = toml::parse(text);
  if (!parsed) {
    return wrong_line(parsed.error().source(), std::string(parsed.error().description()));
  }
  AdminKeys keys;
  for (const auto& [name, node] : parsed.table()) {
    if (name != "operator" || !node.is_array_of_tables()) {
      return wrong_line(node.source(), "only [[operator]] tables are allowed");
    }
    for (const toml::node& entry : *node.as_array()) TRY(add_operator(*entry.as_table(), keys));
  }
  if (keys.operators.empty()) return wrong_flag(kCredentials, "the file has no [[operator]]");
  return keys;
}

Result<Bytes> parse_session_key(std::string text, const std::string& flag) {
  text = std::string(without_margins(text));
  Bytes key;
  for (std::size_t i = 0; i + 1 < text.size(); i += 2) {
    const auto byte = api::percent_decode('%' + text.substr(i, 2));
    if (!byte) return wrong_flag(flag, "the key must be hex digits: openssl rand -hex 64");
    key += *byte;
  }
  if (text.size() == 2 * kSessionKeyBytes) return key;
  return wrong_flag(
      flag, fmt::format("the key has {} hex digits and needs {}: openssl rand -hex 64", text.size(),
                        2 * kSessionKeyBytes));
}

Result<void> read_session_keys(const AdminOptions& options, AdminKeys& keys) {
  const std::string& flag = options.session_key_file.flag;
  TRY(const auto texts, read_secrets(options.session_key_file));
  if (texts.size() > (options.previous_session_key_file.is_given() ? 1 : 2)) {
    return wrong_flag(flag, "give at most two keys, or one with --admin-previous-session-key-file");
  }
  TRY(keys.session_key, parse_session_key(texts.front(), flag));
  if (texts.size() == 1) return {};
  TRY(keys.previous_session_key, parse_session_key(texts.back(), flag));
  return {};
}

Result<void> read_operators(const AdminOptions& options, AdminKeys& keys) {
  TRY(const std::string text, read_text_file(options.credentials_file));
  TRY(keys, parse_operators(text));
  if (options.session_key_file.is_given()) {
    TRY(read_session_keys(options, keys));
  } else if (!options.session_key.empty()) {
    TRY(keys.session_key, parse_session_key(options.session_key, "--admin-session-key"));
  } else {
    return wrong_flag(kCredentials,
                      "sessions need a key, the same on all nodes: give --admin-session-key-file");
  }
  const FileFlag& previous = options.previous_session_key_file;
  if (!previous.is_given()) return {};
  TRY(const std::string key, read_key_file(previous));
  TRY(keys.previous_session_key, parse_session_key(key, previous.flag));
  return {};
}

Result<void> read_token(const AdminOptions& options, NodeConfig& config) {
  constexpr std::size_t kTokenSizeMin = 16;
  const std::string& flag = options.token_file.flag;
  TRY(const auto tokens, read_secrets(options.token_file));
  for (const std::string& token : tokens) {
    if (token.contains('\n')) {
      return wrong_flag(flag, "a token must be one line: put a line --- between two tokens");
    }
    if (token.size() >= kTokenSizeMin) continue;
    return wrong_flag(flag, fmt::format("the token must have at least {} bytes: create one with "
                                        "openssl rand -hex 32",
                                        kTokenSizeMin));
  }
  config.admin_token = tokens.front();
  config.other_admin_tokens.assign(tokens.begin() + 1, tokens.end());
  return {};
}

}  // namespace

Result<raft::TlsMaterial> read_tls(const FileFlag& cert, const FileFlag& key) {
  if (cert.is_given() != key.is_given()) {
    return key.is_given() ? wrong_flag(key.flag, "a key needs its certificate: give " + cert.flag)
                          : wrong_flag(cert.flag, "a certificate needs its key: give " + key.flag);
  }
  raft::TlsMaterial tls;
  if (!cert.is_given()) return tls;
  TRY(tls.certificate, read_key_file(cert));
  TRY(tls.key, read_key_file(key));
  // Empty files must not turn into a listener without TLS.
  if (tls.empty()) return wrong_flag(cert.flag, fmt::format("'{}' is empty", cert.path));
  return tls;
}

void add_admin_flags(cli::Command& app, AdminOptions& options) {
  add_file(app, "--admin-token-file", options.token_file,
           "File with the token that operators must send to the admin API");
  app.add_switch("--admin-open-off-loopback", options.open_off_loopback,
                 "Allow the admin API without authentication on addresses other than loopback, on "
                 "a node without --credentials");
  add_file(app, kCredentials, options.credentials_file,
           "TOML file of the operators who may log in to the console, with their roles");
  add_file(app, "--admin-session-key-file", options.session_key_file,
           "File with the key that signs console sessions: 128 hex digits, the same on all nodes");
  app.add("--admin-session-key HEX", options.session_key,
          "The session key itself; other users of this machine may be able to see it")
      .by_default("none");
  add_file(app, "--admin-previous-session-key-file", options.previous_session_key_file,
           "Also accept sessions signed with this key, while the key is being rotated");
  add_file(app, "--admin-tls-cert", options.tls_cert,
           "PEM certificate that turns on HTTPS for the admin listener");
  add_file(app, "--admin-tls-key", options.tls_key, "PEM private key for --admin-tls-cert");
  app.add_switch(
      "--admin-plaintext-off-loopback", options.plaintext_off_loopback,
      "Allow logins without TLS on addresses other than loopback, for use behind a proxy "
      "that terminates TLS");
  app.add_switch("--admin-insecure-cookies", options.insecure_cookies,
                 "Let browsers send session cookies over plain HTTP; for development only");
}

namespace {

// The admin API gives out all data and all users' keys. Loopback does not protect it: every user of
// the machine gets there, and so does every client of a proxy on it.
Result<void> check_is_closed(const AdminOptions& options, const NodeConfig& config) {
  if (options.open_off_loopback) {
    return wrong_flag("--admin-open-off-loopback",
                      "contradicts --credentials, because the admin API gives out all data: remove "
                      "it, and give --admin-token-file");
  }
  if (!config.admin_token.empty() || !config.admin_keys.operators.empty()) return {};
  return wrong_flag("--credentials",
                    "the admin API would give all data to every user of this machine: give all "
                    "nodes the same --admin-token-file (openssl rand -hex 32), or "
                    "--admin-credentials");
}

// Whoever reaches the admin API may change the cluster, so it is on loopback, or asks who it is.
// The error says why it must not be at `address`; `encrypt` says how to protect what is sent there.
Result<void> check_reach(const std::string& flag, const Address& address, bool is_encrypted,
                         std::string_view encrypt, const AdminOptions& options,
                         const NodeConfig& config) {
  const auto parts = split_address(address);
  if (!parts) return wrong_flag(flag, parts.error().message);
  if (is_loopback(*parts)) return {};
  const bool has_operators = !config.admin_keys.operators.empty();
  if (has_operators && !is_encrypted && !options.plaintext_off_loopback) {
    return wrong_flag(
        flag, fmt::format("{} is not on loopback, and secrets would be sent there in plain text: "
                          "{}, or allow it with --admin-plaintext-off-loopback",
                          address, encrypt));
  }
  if (has_operators || !config.admin_token.empty() || options.open_off_loopback) return {};
  return wrong_flag(flag,
                    fmt::format("{} is not on loopback, and anyone who reaches it could change the "
                                "cluster: give --admin-token-file or --admin-credentials, or allow "
                                "it with --admin-open-off-loopback",
                                address));
}

}  // namespace

Result<void> read_admin_options(const AdminOptions& options, NodeConfig& config) {
  if (options.credentials_file.is_given()) TRY(read_operators(options, config.admin_keys));
  TRY(config.admin_keys.tls, read_tls(options.tls_cert, options.tls_key));
  config.admin_insecure_cookies = options.insecure_cookies;
  if (options.token_file.is_given()) TRY(read_token(options, config));
  if (!config.credentials.empty()) TRY(check_is_closed(options, config));
  TRY(check_reach("--admin-listen", config.admin_listen, !config.admin_keys.tls.empty(),
                  "give --admin-tls-cert", options, config));
  if (config.shared_listen.empty()) return {};
  // Clients are served there all the same.
  const auto shared = check_reach("--listen", config.shared_listen, !config.tls.empty(),
                                  "give --tls-cert, use --admin-listen", options, config);
  if (shared) return {};
  config.shared_console_refusal = "the console is disabled here: " + shared.error().message;
  return {};
}

}  // namespace keelson::server
