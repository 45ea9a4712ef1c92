// Tested by tests/core/transport/peer_tls_test.cc.
#include "core/transport/tls_stream.h"

#include <fmt/format.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>

#include "core/base/check.h"

namespace keelson::raft {

namespace {

constexpr std::size_t kTlsChunk = std::size_t{16} * 1024;

Error lost_tls() {
  return {ErrorCode::connection_lost, "TLS: " + tls_reason()};
}

}  // namespace

std::string tls_reason() {
  const unsigned long code = ERR_peek_last_error();
  const char* const text = code != 0 ? ERR_reason_error_string(code) : nullptr;
  ERR_clear_error();
  return text != nullptr ? text : "no reason given";
}

void TlsStream::FreeSsl::operator()(SSL* ssl) const {
  SSL_free(ssl);
}

TlsStream::TlsStream(SSL_CTX* context, std::unique_ptr<Connection> stream)
    : stream_(std::move(stream)), ssl_(SSL_new(context)) {
  CHECK(ssl_ != nullptr);
  from_stream_ = BIO_new(BIO_s_mem());
  to_stream_ = BIO_new(BIO_s_mem());
  CHECK(from_stream_ != nullptr && to_stream_ != nullptr);
  SSL_set_bio(ssl_.get(), from_stream_, to_stream_);  // Which owns them now.
}

Result<void> TlsStream::shake_hands(Deadline deadline) {
  while (true) {
    ERR_clear_error();
    const int done = SSL_do_handshake(ssl_.get());
    const int why = SSL_get_error(ssl_.get(), done);
    const std::string said = done == 1 || why == SSL_ERROR_WANT_READ ? "" : tls_reason();
    // A refusal has something to say, too.
    const auto flushed = flush(deadline);
    if (!said.empty()) return refusal(said);
    if (!flushed) return flushed.error();
    if (done == 1) return {};
    TRY(const std::size_t count, fill(deadline));
    if (count == 0) return Error{ErrorCode::connection_lost, "it closed in the TLS handshake"};
  }
}

Result<std::size_t> TlsStream::read(std::span<char> into, Deadline deadline) {
  while (true) {
    ERR_clear_error();
    std::size_t size = 0;
    const int done = SSL_read_ex(ssl_.get(), into.data(), into.size(), &size);
    if (done == 1) return size;
    const int why = SSL_get_error(ssl_.get(), done);
    if (why == SSL_ERROR_ZERO_RETURN) return std::size_t{0};
    if (why != SSL_ERROR_WANT_READ) return lost_tls();
    TRY(const std::size_t count, fill(deadline));
    if (count == 0) return std::size_t{0};
  }
}

Result<void> TlsStream::write(BytesView bytes, Deadline deadline) {
  ERR_clear_error();
  std::size_t size = 0;
  if (!bytes.empty() &&
      (SSL_write_ex(ssl_.get(), bytes.data(), bytes.size(), &size) != 1 || size != bytes.size())) {
    return lost_tls();
  }
  return flush(deadline);
}

bool TlsStream::certifies(NodeId id) const {
  X509* const certificate = SSL_get0_peer_certificate(ssl_.get());
  CHECK(certificate != nullptr);                       // No handshake succeeds without one.
  const std::string name = to_string(machine_of(id));  // Siblings share one certificate.
  constexpr unsigned kFlags = X509_CHECK_FLAG_NEVER_CHECK_SUBJECT | X509_CHECK_FLAG_NO_WILDCARDS;
  return X509_check_host(certificate, name.data(), name.size(), kFlags, nullptr) == 1;
}

std::string_view TlsStream::version() const {
  return SSL_version(ssl_.get()) == TLS1_2_VERSION ? "1.2" : "1.3";
}

Error TlsStream::refusal(const std::string& said) const {
  const long verified = SSL_get_verify_result(ssl_.get());
  return {ErrorCode::invalid_argument,
          verified == X509_V_OK
              ? fmt::format("TLS: {}", said)
              : fmt::format("TLS: {}: {}", said, X509_verify_cert_error_string(verified))};
}

// Hands the stream what the SSL has written.
Result<void> TlsStream::flush(Deadline deadline) {
  char chunk[kTlsChunk];
  while (BIO_ctrl_pending(to_stream_) > 0) {
    const int size = BIO_read(to_stream_, chunk, sizeof chunk);
    CHECK(size > 0);
    TRY(stream_->write(BytesView(chunk, static_cast<std::size_t>(size)), deadline));
  }
  return {};
}

// Hands the SSL what the stream has; 0 at its end.
Result<std::size_t> TlsStream::fill(Deadline deadline) {
  char chunk[kTlsChunk];
  TRY(const std::size_t count, stream_->read(chunk, deadline));
  if (count > 0) {
    CHECK(BIO_write(from_stream_, chunk, static_cast<int>(count)) == static_cast<int>(count));
  }
  return count;
}

}  // namespace keelson::raft
