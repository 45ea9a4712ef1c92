// Tested by tests/core/digest/digest_test.cc and tests/core/aws/sigv4_test.cc.
#include "core/digest/digest.h"

#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/sha.h>

#include <climits>

#include "core/base/check.h"
#include "core/digest/openssl_configuration.h"
#include "core/digest/plain_hash.h"

namespace keelson {

namespace {

// OpenSSL 3 would look the algorithm up at each use. This one stays for the life of the process.
// It has a library context of its own, so the providers that a user's test loads do not affect it.
const EVP_CIPHER* fetched_gcm() {
  use_openssl_without_configuration();
  static OSSL_LIB_CTX* const library = OSSL_LIB_CTX_new();
  static const EVP_CIPHER* const algorithm = EVP_CIPHER_fetch(library, "AES-256-GCM", nullptr);
  CHECK(algorithm != nullptr);
  return algorithm;
}

const unsigned char* octets(BytesView bytes) {
  return reinterpret_cast<const unsigned char*>(bytes.data());
}

}  // namespace

// Both results only say whether that file could be used, which concerns its owner and no node.
void use_openssl_without_configuration() {
  // The exit handler of OpenSSL 3.0 itself leaks if a replay has replaced the source of randomness.
  (void)OPENSSL_init_crypto(OPENSSL_INIT_NO_LOAD_CONFIG | OPENSSL_INIT_NO_ATEXIT, nullptr);
}

void load_openssl_configuration() {
  (void)OPENSSL_init_crypto(OPENSSL_INIT_LOAD_CONFIG, nullptr);
}

// RFC 2104. Both hashes have taken their block of the key, and each message uses copies of them.
// OpenSSL's own HMAC allocates for that, and before 3.0.3 it cannot restart without its key.
class KeyedHashes {
 public:
  explicit KeyedHashes(BytesView key) {
    Bytes block = key.size() > SHA256_CBLOCK ? sha256(key) : Bytes(key);
    block.resize(SHA256_CBLOCK);
    for (char& byte : block) byte ^= 0x36;
    inner_.put(block);
    for (char& byte : block) byte ^= 0x36 ^ 0x5c;
    outer_.put(block);
  }

  Sha256::Value of(std::initializer_list<BytesView> parts) const {
    Sha256 inner = inner_, outer = outer_;
    for (const BytesView part : parts) inner.put(part);
    const Sha256::Value first = inner.finish();
    outer.put({first.data(), first.size()});
    return outer.finish();
  }

 private:
  Sha256 inner_, outer_;
};

Bytes sha256(BytesView bytes) {
  Sha256 hash;
  hash.put(bytes);
  const Sha256::Value value = hash.finish();
  return Bytes(value.data(), value.size());
}

Bytes hmac_sha256(BytesView key, BytesView bytes) {
  const Sha256::Value value = KeyedHashes(key).of({bytes});
  return Bytes(value.data(), value.size());
}

bool equal_in_constant_time(BytesView a, BytesView b) {
  return a.size() == b.size() && CRYPTO_memcmp(a.data(), b.data(), a.size()) == 0;
}

struct HmacSha256::Context : KeyedHashes {
  using KeyedHashes::KeyedHashes;
};

HmacSha256::HmacSha256(BytesView key) : context_(std::make_unique<Context>(key)) {}

HmacSha256::~HmacSha256() = default;

std::array<char, 32> HmacSha256::of(std::initializer_list<BytesView> parts) {
  return context_->of(parts);
}

struct Gcm::Context {
  ~Context() { EVP_CIPHER_CTX_free(cipher); }

  // Without `out`, the bytes are only authenticated.
  void begin(std::uint64_t number, bool encrypts, BytesView in, char* out) const {
    std::array<unsigned char, 12> nonce{};
    for (std::size_t i = 0; i < 8; ++i) nonce[i] = static_cast<unsigned char>(number >> (8 * i));
    CHECK(in.size() <= INT_MAX);
    int size = 0;
    CHECK(EVP_CipherInit_ex(cipher, nullptr, nullptr, nullptr, nonce.data(), encrypts) == 1);
    CHECK(EVP_CipherUpdate(cipher, reinterpret_cast<unsigned char*>(out), &size, octets(in),
                           static_cast<int>(in.size())) == 1);
  }

  bool finish() const {
    std::array<unsigned char, 16> nothing{};
    int size = 0;
    return EVP_CipherFinal_ex(cipher, nothing.data(), &size) == 1 && size == 0;
  }

  Tag finish_with_tag() const {
    Tag tag;
    CHECK(finish());
    CHECK(EVP_CIPHER_CTX_ctrl(cipher, EVP_CTRL_GCM_GET_TAG, tag.size(), tag.data()) == 1);
    return tag;
  }

  EVP_CIPHER_CTX* const cipher = EVP_CIPHER_CTX_new();
};

Gcm::Gcm(BytesView key) : context_(std::make_unique<Context>()) {
  CHECK(context_->cipher != nullptr && key.size() == 32);
  CHECK(EVP_EncryptInit_ex(context_->cipher, fetched_gcm(), nullptr, octets(key), nullptr) == 1);
}

Gcm::~Gcm() = default;

Gcm::Tag Gcm::tag_of(std::uint64_t number, BytesView bytes) {
  context_->begin(number, /*encrypts=*/true, bytes, nullptr);
  return context_->finish_with_tag();
}

Gcm::Tag Gcm::encrypt(std::uint64_t number, std::span<char> text) {
  context_->begin(number, /*encrypts=*/true, {text.data(), text.size()}, text.data());
  return context_->finish_with_tag();
}

bool Gcm::decrypt(std::uint64_t number, BytesView hidden, Tag tag, char* plain) {
  context_->begin(number, /*encrypts=*/false, hidden, plain);
  CHECK(EVP_CIPHER_CTX_ctrl(context_->cipher, EVP_CTRL_GCM_SET_TAG, tag.size(), tag.data()) == 1);
  return context_->finish();
}

}  // namespace keelson
