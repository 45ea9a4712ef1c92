// Tested by tests/core/transport/peer_tls_test.cc and certificate_end_test.cc.
#include "core/transport/peer_tls.h"

#include <fmt/format.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/ssl.h>

#include <algorithm>
#include <chrono>
#include <climits>

#include "core/base/check.h"
#include "core/date/dates.h"
#include "core/transport/certificate_end.h"
#include "core/transport/tls_stream.h"

namespace keelson::raft {

namespace {

template <typename T, auto free_it>
struct Freed {
  void operator()(T* pointer) const { free_it(pointer); }
};
using CertificatePtr = std::unique_ptr<X509, Freed<X509, X509_free>>;
using KeyPtr = std::unique_ptr<EVP_PKEY, Freed<EVP_PKEY, EVP_PKEY_free>>;
using BioPtr = std::unique_ptr<BIO, Freed<BIO, BIO_free>>;

Error wrong(const std::string& flag, const std::string& what) {
  return {ErrorCode::invalid_argument, fmt::format("{}: {}", flag, what)};
}

// The machine's configuration of OpenSSL has no say in what a node does. The first call into
// OpenSSL would load it, so this comes before any other.
void init_openssl() { CHECK(OPENSSL_init_ssl(OPENSSL_INIT_NO_LOAD_CONFIG, nullptr) == 1); }

BioPtr reader_of(const std::string& text) {
  init_openssl();
  CHECK(text.size() <= INT_MAX);
  BioPtr bio(BIO_new_mem_buf(text.data(), static_cast<int>(text.size())));
  CHECK(bio != nullptr);
  return bio;
}

CertificatePtr next_certificate(BIO* bio) {
  CertificatePtr certificate(PEM_read_bio_X509(bio, nullptr, nullptr, nullptr));
  ERR_clear_error();  // The end of the text is one.
  return certificate;
}

Result<void> use_certificate(SSL_CTX* context, const std::string& text, const std::string& flag) {
  const BioPtr bio = reader_of(text);
  const CertificatePtr own = next_certificate(bio.get());
  if (own == nullptr) return wrong(flag, "is not a PEM certificate");
  if (SSL_CTX_use_certificate(context, own.get()) != 1) return wrong(flag, tls_reason());
  while (CertificatePtr between = next_certificate(bio.get())) {
    if (SSL_CTX_add1_chain_cert(context, between.get()) != 1) {
      return wrong(flag, tls_reason());
    }
  }
  return {};
}

Result<void> use_key(SSL_CTX* context, const std::string& text, const std::string& flag) {
  const BioPtr bio = reader_of(text);
  // A key under a pass phrase is refused: nobody is there to be asked.
  const auto no_phrase = [](char*, int, int, void*) { return 0; };
  const KeyPtr key(PEM_read_bio_PrivateKey(bio.get(), nullptr, no_phrase, nullptr));
  ERR_clear_error();
  if (key == nullptr) return wrong(flag, "is not a PEM private key without a passphrase");
  if (SSL_CTX_use_PrivateKey(context, key.get()) != 1 || SSL_CTX_check_private_key(context) != 1) {
    return wrong(flag, "does not belong to the certificate: " + tls_reason());
  }
  return {};
}

Result<void> use_authorities(SSL_CTX* context, const std::string& text) {
  const BioPtr bio = reader_of(text);
  int count = 0;
  while (CertificatePtr authority = next_certificate(bio.get())) {
    if (X509_STORE_add_cert(SSL_CTX_get_cert_store(context), authority.get()) != 1) {
      return wrong("peer-ca", tls_reason());
    }
    ++count;
  }
  if (count == 0) return wrong("peer-ca", "is not a PEM certificate");
  return {};
}

std::optional<std::int64_t> wall_ms_of(const ASN1_TIME* time) {
  const std::unique_ptr<ASN1_TIME, Freed<ASN1_TIME, ASN1_TIME_free>> epoch(
      ASN1_TIME_set(nullptr, 0));
  CHECK(epoch != nullptr);
  int days = 0;
  int seconds = 0;
  if (ASN1_TIME_diff(&days, &seconds, epoch.get(), time) != 1) return std::nullopt;
  return 1000 * (std::int64_t{days} * 86'400 + seconds);
}

std::string day_of(std::int64_t wall_ms) {
  const std::chrono::year_month_day date(std::chrono::sys_days(
      std::chrono::floor<std::chrono::days>(std::chrono::milliseconds(wall_ms))));
  return fmt::format("{}-{:02}-{:02}", int{date.year()}, unsigned{date.month()},
                     unsigned{date.day()});
}

// Returns an entry for each certificate of the text. It is empty if the certificate is valid.
std::vector<std::string> validity_problems(const std::string& pem, std::int64_t wall_ms) {
  const BioPtr bio = reader_of(pem);
  std::vector<std::string> problems;
  while (const CertificatePtr certificate = next_certificate(bio.get())) {
    const auto begin_ms = wall_ms_of(X509_get0_notBefore(certificate.get()));
    const auto end_ms = wall_ms_of(X509_get0_notAfter(certificate.get()));
    std::string& problem = problems.emplace_back();
    if (begin_ms && wall_ms < *begin_ms) problem = "is not valid before " + day_of(*begin_ms);
    if (end_ms && wall_ms >= *end_ms) problem = "expired on " + day_of(*end_ms);
  }
  return problems;
}

// Returns what is wrong with this node's own certificates, or an empty string.
std::string own_problem(const TlsMaterial& own, std::int64_t wall_ms) {
  if (std::string problem = validity_problem(own.certificate, wall_ms); !problem.empty()) {
    return "this node's own certificate " + problem;
  }
  if (std::string problem = validity_problem_of_all(own.authorities, wall_ms); !problem.empty()) {
    return "this node's --peer-ca " + problem;
  }
  return {};
}

}  // namespace

struct TlsContext::Handle {
  TlsMaterial certificates;  // Without the key. They explain a failed handshake.
  SSL_CTX* const context = SSL_CTX_new(TLS_method());
  ~Handle() { SSL_CTX_free(context); }
};

class TlsContext::Secured : public TlsStream {
 public:
  using TlsStream::TlsStream;
};

TlsContext::TlsContext(std::unique_ptr<Handle> handle, const Clock& clock)
    : handle_(std::move(handle)), clock_(clock) {}

TlsContext::~TlsContext() = default;

void TlsContext::renew(TlsContext& other) {
  std::swap(handle_, other.handle_);
}

Result<std::unique_ptr<TlsContext::Handle>> TlsContext::make_handle(
    const TlsMaterial& material, const std::string& flag_prefix) {
  init_openssl();
  auto handle = std::make_unique<Handle>();
  SSL_CTX* const context = handle->context;
  CHECK(context != nullptr);
  CHECK(SSL_CTX_set_min_proto_version(context, TLS1_2_VERSION) == 1);
  SSL_CTX_set_options(context, SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_TICKET);
  SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_OFF);
  CHECK(SSL_CTX_set_num_tickets(context, 0) == 1);
  TRY(use_certificate(context, material.certificate, flag_prefix + "cert"));
  TRY(use_key(context, material.key, flag_prefix + "key"));
  handle->certificates.certificate = material.certificate;
  return handle;
}

Result<std::unique_ptr<TlsContext>> TlsContext::make(const TlsMaterial& material,
                                                     const Clock& clock) {
  TRY(auto handle, make_handle(material, "peer-"));
  SSL_CTX_set_verify(handle->context, SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT, nullptr);
  TRY(use_authorities(handle->context, material.authorities));
  handle->certificates.authorities = material.authorities;
  return std::unique_ptr<TlsContext>(new TlsContext(std::move(handle), clock));
}

Result<std::unique_ptr<TlsContext>> TlsContext::make_for_server(const TlsMaterial& material,
                                                                const Clock& clock,
                                                                std::string_view flag_prefix) {
  TRY(auto handle, make_handle(material, std::string(flag_prefix)));
  return std::unique_ptr<TlsContext>(new TlsContext(std::move(handle), clock));
}

Result<std::unique_ptr<TlsConnection>> TlsContext::begin(std::unique_ptr<Connection> stream,
                                                         bool dials, Deadline deadline) {
  auto secured = std::make_unique<Secured>(handle_->context, std::move(stream));
  if (dials) {
    SSL_set_connect_state(secured->ssl());
  } else {
    SSL_set_accept_state(secured->ssl());
  }
  X509_VERIFY_PARAM_set_time(SSL_get0_param(secured->ssl()), date::of_machine(clock_) / 1000);
  const auto shaken = secured->shake_hands(deadline);
  if (shaken) return std::unique_ptr<TlsConnection>(std::move(secured));
  // OpenSSL's reason reads as if the other side were at fault.
  const std::string problem = own_problem(handle_->certificates, date::of_machine(clock_));
  if (problem.empty()) return shaken.error();
  return Error{shaken.error().code, fmt::format("{} ({})", problem, shaken.error().message)};
}

Result<std::unique_ptr<TlsConnection>> TlsContext::dial(std::unique_ptr<Connection> stream,
                                                        Deadline deadline) {
  return begin(std::move(stream), true, deadline);
}

Result<std::unique_ptr<TlsConnection>> TlsContext::accept(std::unique_ptr<Connection> stream,
                                                          Deadline deadline) {
  return begin(std::move(stream), false, deadline);
}

std::optional<std::int64_t> certificate_end_ms(const std::string& pem) {
  const BioPtr bio = reader_of(pem);
  std::optional<std::int64_t> first;
  while (const CertificatePtr certificate = next_certificate(bio.get())) {
    const auto end_ms = wall_ms_of(X509_get0_notAfter(certificate.get()));
    if (end_ms) first = std::min(first.value_or(*end_ms), *end_ms);
  }
  return first;
}

std::string validity_problem(const std::string& chain, std::int64_t wall_ms) {
  for (const std::string& problem : validity_problems(chain, wall_ms)) {
    if (!problem.empty()) return problem;
  }
  return {};
}

std::string validity_problem_of_all(const std::string& authorities, std::int64_t wall_ms) {
  const std::vector<std::string> problems = validity_problems(authorities, wall_ms);
  const bool has_valid = std::find(problems.begin(), problems.end(), "") != problems.end();
  return has_valid || problems.empty() ? std::string() : problems.front();
}

}  // namespace keelson::raft
