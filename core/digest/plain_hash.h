// OpenSSL's hashes, for this folder alone. OpenSSL 3 deprecates these calls, but making and freeing
// an EVP context takes longer than the digest of a small request. They also need no configuration.
#pragma once

#include <openssl/md5.h>
#include <openssl/sha.h>

#include <array>
#include <cstddef>

#include "core/base/bytes.h"
#include "core/base/check.h"

namespace keelson {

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
using Sha1 = PlainHash<SHA_CTX, SHA_DIGEST_LENGTH, SHA1_Init, SHA1_Update, SHA1_Final>;
using Sha256 =
    PlainHash<SHA256_CTX, SHA256_DIGEST_LENGTH, SHA256_Init, SHA256_Update, SHA256_Final>;
using Sha512 =
    PlainHash<SHA512_CTX, SHA512_DIGEST_LENGTH, SHA512_Init, SHA512_Update, SHA512_Final>;

#pragma GCC diagnostic pop

}  // namespace keelson
