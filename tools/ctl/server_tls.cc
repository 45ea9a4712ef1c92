// Tested by tests/real/operations/ctl_test.py.
#include "tools/ctl/server_tls.h"

#include <openssl/ssl.h>
#include <openssl/x509v3.h>

#include "core/base/check.h"
#include "core/transport/tls_stream.h"

namespace keelson::ctl {

struct ServerTls::Context {
  SSL_CTX* const context = SSL_CTX_new(TLS_client_method());
  ~Context() { SSL_CTX_free(context); }
};

ServerTls::ServerTls(std::unique_ptr<Context> context) : context_(std::move(context)) {}

ServerTls::~ServerTls() = default;

Result<std::unique_ptr<ServerTls>> ServerTls::make(const std::string& ca_file) {
  auto made = std::make_unique<Context>();
  SSL_CTX* const context = made->context;
  CHECK(context != nullptr);
  CHECK(SSL_CTX_set_min_proto_version(context, TLS1_2_VERSION) == 1);
  SSL_CTX_set_verify(context, SSL_VERIFY_PEER, nullptr);
  // A certificate that stands in the file is trusted itself, whoever has signed it.
  X509_VERIFY_PARAM_set_flags(SSL_CTX_get0_param(context), X509_V_FLAG_PARTIAL_CHAIN);
  const int loaded = ca_file.empty() ? SSL_CTX_set_default_verify_paths(context)
                                     : SSL_CTX_load_verify_file(context, ca_file.c_str());
  if (loaded != 1) {
    return Error{ErrorCode::invalid_argument,
                 "--ca-file: " + ca_file + " has no certificates in PEM: " + raft::tls_reason()};
  }
  return std::unique_ptr<ServerTls>(new ServerTls(std::move(made)));
}

Result<std::unique_ptr<Connection>> ServerTls::dial(std::unique_ptr<Connection> stream,
                                                    const std::string& host, Deadline deadline) {
  auto secured = std::make_unique<raft::TlsStream>(context_->context, std::move(stream));
  SSL* const ssl = secured->ssl();
  SSL_set_connect_state(ssl);
  X509_VERIFY_PARAM* const demanded = SSL_get0_param(ssl);
  if (X509_VERIFY_PARAM_set1_ip_asc(demanded, host.c_str()) != 1) {  // No address, hence a name.
    X509_VERIFY_PARAM_set_hostflags(demanded, X509_CHECK_FLAG_NEVER_CHECK_SUBJECT);
    CHECK(X509_VERIFY_PARAM_set1_host(demanded, host.data(), host.size()) == 1);
    CHECK(SSL_set_tlsext_host_name(ssl, host.c_str()) == 1);
  }
  TRY(secured->shake_hands(deadline));
  return std::unique_ptr<Connection>(std::move(secured));
}

}  // namespace keelson::ctl
