// The hashes that nearly every request needs, for this folder alone. OpenSSL 3 deprecates these
// calls, but making and freeing an EVP context takes longer than the digest of a small request.
#pragma once

#include <openssl/crypto.h>
#include <openssl/md5.h>
#include <openssl/sha.h>

#include <array>
#include <cstddef>

#include "core/base/bytes.h"
#include "core/base/check.h"

namespace keelson {

// Left to itself, OpenSSL reads a configuration file of the machine at its first use: what a digest
// is must not depend on that, and a simulated world has no files. Cheap after the first call.
inline void use_openssl_without_configuration() {
  CHECK(OPENSSL_init_crypto(OPENSSL_INIT_NO_LOAD_CONFIG, nullptr) == 1);
}

#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wdeprecated-declarations"

// A copy goes on from the same state.
template <typename State, std::size_t size, auto begin, auto update, auto end>
class PlainHash {
 public:
  using Value = std::array<char, size>;

  PlainHash() { KEELSON_CHECK(begin(&state_) == 1); }

  void put(BytesView bytes) { KEELSON_CHECK(update(&state_, bytes.data(), bytes.size()) == 1); }
  // REQUIRES: this is the last call.
  Value finish() {
    Value value;
    KEELSON_CHECK(end(reinterpret_cast<unsigned char*>(value.data()), &state_) == 1);
    return value;
  }

 private:
  State state_;
};

using Md5 = PlainHash<MD5_CTX, MD5_DIGEST_LENGTH, MD5_Init, MD5_Update, MD5_Final>;
using Sha256 =
    PlainHash<SHA256_CTX, SHA256_DIGEST_LENGTH, SHA256_Init, SHA256_Update, SHA256_Final>;

#pragma GCC diagnostic pop

}  // namespace keelson
