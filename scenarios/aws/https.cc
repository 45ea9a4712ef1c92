// Tested by tests/scenarios/aws/test_scenario_files.py.
#include "scenarios/aws/https.h"

#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>

#include <functional>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "core/aws/characters.h"
#include "core/base/check.h"
#include "net/tls/tls_chance.h"
#include "sim/tripwire/tripwire.h"

namespace keelson::scenarios {

// Fields of the header's classes use it, so it cannot be local to this file.
template <typename T, void (*free_it)(T*)>
struct FreedBy {
  void operator()(T* pointer) const { free_it(pointer); }
};

namespace {

template <typename T, void (*free_it)(T*)>
using Owned = std::unique_ptr<T, FreedBy<T, free_it>>;
using Certificate = Owned<X509, X509_free>;
using PrivateKey = Owned<EVP_PKEY, EVP_PKEY_free>;

// Put one around calls into OpenSSL. No fiber may suspend while it lives.
class InOpenSsl {
 public:
  explicit InOpenSsl(RandomSource& random) {
    CHECK(OPENSSL_init_ssl(OPENSSL_INIT_NO_LOAD_CONFIG, nullptr) == 1);
    chance_.emplace(random);
  }
  ~InOpenSsl() { ERR_clear_error(); }

 private:
  const sim::TripwireLifted lifted_;  // OpenSSL notes the time in each session.
  std::optional<TlsChance> chance_;
};

class FixedRandomness : public RandomSource {
 public:
  std::unique_ptr<Random> stream(std::string_view) override { return nullptr; }
  Bytes identifier() override {
    Bytes bytes;
    for (int half = 0; half < 2; ++half) append_u64(bytes, hash64("simulated AWS", ++count_));
    return bytes;
  }

 private:
  std::uint64_t count_ = 0;
};

PrivateKey make_key() {
  PrivateKey key(EVP_PKEY_Q_keygen(nullptr, nullptr, "EC", "P-256"));
  CHECK(key != nullptr);
  return key;
}

using Extensions = std::vector<std::pair<int, std::string>>;

// Without `issuer`, the certificate is self-signed. It is valid across any jump of a clock.
Certificate make_certificate(const char* common_name, EVP_PKEY* key, X509* issuer,
                             EVP_PKEY* issuer_key, Extensions extensions) {
  Certificate certificate(X509_new());
  X509* const made = certificate.get();
  CHECK(made != nullptr);
  if (issuer == nullptr) issuer = made;
  const auto* const name = reinterpret_cast<const unsigned char*>(common_name);
  CHECK(X509_set_version(made, X509_VERSION_3) == 1 && X509_set_pubkey(made, key) == 1);
  CHECK(ASN1_INTEGER_set_uint64(X509_get_serialNumber(made), hash64(extensions[0].second)) == 1);
  CHECK(ASN1_TIME_set_string_X509(X509_getm_notBefore(made), "19700101000000Z") == 1);
  CHECK(ASN1_TIME_set_string_X509(X509_getm_notAfter(made), "21991231000000Z") == 1);
  CHECK(X509_NAME_add_entry_by_txt(X509_get_subject_name(made), "CN", MBSTRING_ASC, name, -1, -1,
                                   0) == 1);
  CHECK(X509_set_issuer_name(made, X509_get_subject_name(issuer)) == 1);
  extensions.emplace_back(NID_subject_key_identifier, "hash");
  if (issuer != made) extensions.emplace_back(NID_authority_key_identifier, "keyid");
  X509V3_CTX context = {};
  X509V3_set_ctx(&context, issuer, made, nullptr, nullptr, 0);
  for (const auto& [number, value] : extensions) {
    const Owned<X509_EXTENSION, X509_EXTENSION_free> extension(
        X509V3_EXT_conf_nid(nullptr, &context, number, value.c_str()));
    CHECK(extension != nullptr && X509_add_ext(made, extension.get(), -1) == 1);
  }
  CHECK(X509_sign(made, issuer_key, EVP_sha256()) > 0);
  return certificate;
}

Bytes drain_bio(BIO* bio) {
  Bytes bytes(BIO_ctrl_pending(bio), '\0');
  std::size_t count = 0;
  CHECK(bytes.empty() || BIO_read_ex(bio, bytes.data(), bytes.size(), &count) == 1);
  return bytes;
}

// The handshake is a part of the first read.
class HttpsConnection : public Connection {
 public:
  HttpsConnection(Env& env, std::function<SSL*()> make_session, std::unique_ptr<Connection> stream)
      : env_(env), make_session_(std::move(make_session)), stream_(std::move(stream)) {}

  Result<std::size_t> read(std::span<char> into, Deadline deadline) override {
    if (ssl_ == nullptr) {
      TRY(std::size_t received, stream_->read(into, deadline));
      const bool is_first = !std::exchange(has_read_, true);
      if (!is_first || received == 0 || into[0] != SSL3_RT_HANDSHAKE) return received;
      ssl_.reset(make_session_());
      CHECK(BIO_write_ex(SSL_get_rbio(ssl_.get()), into.data(), received, &received) == 1);
    }
    while (true) {
      std::size_t count = 0;
      const int state = decrypt(into, count);
      TRY(flush(deadline));
      if (state == SSL_ERROR_NONE || state == SSL_ERROR_ZERO_RETURN) return count;
      if (state != SSL_ERROR_WANT_READ) return Error{ErrorCode::connection_lost, "TLS has failed"};
      TRY(const std::size_t received, stream_->read(into, deadline));
      if (received == 0) return received;
      CHECK(BIO_write_ex(SSL_get_rbio(ssl_.get()), into.data(), received, &count) == 1);
    }
  }

  Result<void> write(BytesView bytes, Deadline deadline) override {
    if (ssl_ == nullptr) return stream_->write(bytes, deadline);
    if (!encrypt(bytes)) return Error{ErrorCode::connection_lost, "TLS has failed"};
    return flush(deadline);
  }

  void shutdown_write() override {
    if (ssl_ == nullptr) return stream_->shutdown_write();
    {
      const InOpenSsl scope(env_.random);
      SSL_shutdown(ssl_.get());
    }
    (void)flush(Deadline{env_.clock.now()});
    stream_->shutdown_write();
  }
  void reset() override { stream_->reset(); }
  void set_on_break(std::function<void()> on_break) override {
    stream_->set_on_break(std::move(on_break));
  }
  Address peer() const override { return stream_->peer(); }

 private:
  int decrypt(std::span<char> into, std::size_t& count) {
    const InOpenSsl scope(env_.random);
    return SSL_get_error(ssl_.get(), SSL_read_ex(ssl_.get(), into.data(), into.size(), &count));
  }
  bool encrypt(BytesView bytes) {
    const InOpenSsl scope(env_.random);
    std::size_t count = 0;
    return bytes.empty() || SSL_write_ex(ssl_.get(), bytes.data(), bytes.size(), &count) == 1;
  }
  Result<void> flush(Deadline deadline) {
    const Bytes bytes = drain_bio(SSL_get_wbio(ssl_.get()));
    return bytes.empty() ? Result<void>() : stream_->write(bytes, deadline);
  }

  Env& env_;
  const std::function<SSL*()> make_session_;
  bool has_read_ = false;
  Owned<SSL, SSL_free> ssl_;  // Null unless the client has begun a handshake.
  const std::unique_ptr<Connection> stream_;
};

}  // namespace

struct CertificateAuthority::Keys {
  PrivateKey key;
  PrivateKey server_key;
  Certificate certificate;
};

CertificateAuthority::CertificateAuthority() : keys_(std::make_unique<Keys>()) {
  FixedRandomness randomness;
  const InOpenSsl scope(randomness);
  keys_->key = make_key();
  keys_->server_key = make_key();
  keys_->certificate =
      make_certificate("Keelson's simulated AWS", keys_->key.get(), nullptr, keys_->key.get(),
                       {{NID_basic_constraints, "critical,CA:TRUE"},
                        {NID_key_usage, "critical,keyCertSign,cRLSign"}});
  const Owned<BIO, BIO_free_all> pem(BIO_new(BIO_s_mem()));
  CHECK(pem != nullptr && PEM_write_bio_X509(pem.get(), keys_->certificate.get()) == 1);
  certificate_ = drain_bio(pem.get());
}

CertificateAuthority::~CertificateAuthority() = default;

class HttpsNetwork::Server {
 public:
  Server(Env& env, const CertificateAuthority& authority, std::string ip_address)
      : env_(env), keys_(*authority.keys_), ip_address_(std::move(ip_address)) {}

  std::unique_ptr<Connection> secure(std::unique_ptr<Connection> stream) {
    return std::make_unique<HttpsConnection>(
        env_, [this] { return make_session(); }, std::move(stream));
  }

 private:
  SSL* make_session() {
    const InOpenSsl scope(env_.random);
    if (context_ == nullptr) make_context();
    SSL* const ssl = SSL_new(context_.get());
    CHECK(ssl != nullptr);
    SSL_set_bio(ssl, BIO_new(BIO_s_mem()), BIO_new(BIO_s_mem()));
    SSL_set_accept_state(ssl);
    return ssl;
  }

  // A ticket would contain this computer's time.
  void make_context() {
    context_.reset(SSL_CTX_new(TLS_server_method()));
    CHECK(context_ != nullptr && SSL_CTX_set_num_tickets(context_.get(), 0) == 1);
    SSL_CTX_set_options(context_.get(), SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_TICKET);
    SSL_CTX_set_session_cache_mode(context_.get(), SSL_SESS_CACHE_OFF);
    const auto choose = [](SSL* ssl, void* self) {
      return static_cast<Server*>(self)->choose_certificate(ssl);
    };
    SSL_CTX_set_cert_cb(context_.get(), choose, this);
  }

  int choose_certificate(SSL* ssl) {
    const char* const asked = SSL_get_servername(ssl, TLSEXT_NAMETYPE_host_name);
    std::string names = "IP:" + ip_address_;
    if (asked != nullptr && *asked != '\0' && api::has_only_letters_digits_and("-_.", asked)) {
      names += std::string(",DNS:") + asked;
    } else {
      names += ",IP:127.0.0.1,IP:::1";
    }
    Certificate& certificate = certificates_[names];
    if (certificate == nullptr) {
      certificate = make_certificate("amazonaws.com", keys_.server_key.get(),
                                     keys_.certificate.get(), keys_.key.get(),
                                     {{NID_subject_alt_name, names},
                                      {NID_key_usage, "critical,digitalSignature"},
                                      {NID_ext_key_usage, "serverAuth"}});
    }
    return SSL_use_cert_and_key(ssl, certificate.get(), keys_.server_key.get(), nullptr, 1);
  }

  Env& env_;
  const CertificateAuthority::Keys& keys_;
  const std::string ip_address_;
  Owned<SSL_CTX, SSL_CTX_free> context_;  // Null until a client connects.
  std::map<std::string, Certificate> certificates_;
};

class HttpsNetwork::Port : public Listener {
 public:
  Port(Server& server, std::unique_ptr<Listener> listener)
      : server_(server), listener_(std::move(listener)) {}

  Result<std::unique_ptr<Connection>> accept(Deadline deadline) override {
    TRY(auto stream, listener_->accept(deadline));
    return server_.secure(std::move(stream));
  }
  Address address() const override { return listener_->address(); }

 private:
  Server& server_;
  const std::unique_ptr<Listener> listener_;
};

HttpsNetwork::HttpsNetwork(Env& env, const CertificateAuthority& authority, std::string ip_address)
    : env_(env), server_(std::make_unique<Server>(env, authority, std::move(ip_address))) {}

HttpsNetwork::~HttpsNetwork() = default;

Result<std::unique_ptr<Listener>> HttpsNetwork::listen(const Address& address) {
  TRY(auto listener, env_.network.listen(address));
  return std::unique_ptr<Listener>(std::make_unique<Port>(*server_, std::move(listener)));
}

Result<std::unique_ptr<Connection>> HttpsNetwork::connect(const Address& address,
                                                          Deadline deadline) {
  return env_.network.connect(address, deadline);
}

}  // namespace keelson::scenarios
