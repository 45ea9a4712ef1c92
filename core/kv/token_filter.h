// TokenFilter: says, without a read, that a group has no row for a token
// (core/coordinator/token_rows.h). Nearly all tokens are new, and a put must not pay for a search.
// It is a Bloom filter with one hash. Only leaders consult it, so replicas may have different ones.
#pragma once

#include <cstdint>
#include <vector>

#include "core/base/bytes.h"
#include "core/kv/hlc.h"
#include "core/kv/tokens.h"

namespace keelson::kv {

// A token's row counts for this long after it was written.
inline constexpr Duration kTokenRowLife = std::chrono::minutes(10);

class TokenFilter {
 public:
  // Takes note of a row of kTokenRows that was written at `version`.
  void add(BytesView row, Timestamp version);

  bool is_empty() const { return bits_.empty(); }
  bool may_have(BytesView token) const { return !is_empty() && bits_[bit_of(name_of(token))]; }

  // The keys of all rows of a token's call have this after kTokenRows.
  static Bytes name_of(BytesView token) {
    const BytesView call = TokenParts::of(token).call;
    const FixedInts hashes(hash64(call, 1), hash64(call, 2));
    return Bytes(hashes.view());
  }
  static constexpr std::size_t kNameBytes = 16;

 private:
  static constexpr std::size_t kBits = 1 << 19;
  static std::size_t bit_of(BytesView name) { return read_u64(name) % kBits; }

  std::vector<bool> bits_;
  Timestamp newest_;
};

}  // namespace keelson::kv
