// The forms of a batch's token. core/coordinator/README.md says how they make a write act once.
//
//   own     random:15                                      only this node sends the batch again
//   tagged  call nonce:u64 home size:u8 is_first:u8 tag:4  a batch of a call that may be retried
//   bare    call                                           the same; 0.12.0 may still send it
//
// `call` is the same in all attempts of a call, and `home` is the first `size` bytes of the batch's
// first key. Replicas only compare whole tokens, so those of all releases apply the same.
#pragma once

#include <cstdint>
#include <optional>

#include "core/kv/key_range.h"
#include "core/kv/store.h"
#include "core/runtime/knob.h"

namespace keelson::kv {

// This is the size of each group's ring of tokens.
inline constexpr Knob<std::uint64_t> kTokensRemembered{"cluster.tokens_remembered", 10'000, 8};

// REQUIRES: batch.may_be_repeated, and no other batch of its call has this nonce.
Bytes tagged_token(const Batch& batch, std::uint64_t nonce);

// A view of a token.
struct TokenParts {
  enum class Form : std::uint8_t { own, tagged, bare };

  Form form = Form::own;
  BytesView call;       // It is the whole token unless that is tagged.
  BytesView home = {};  // It is empty unless the token is tagged.
  bool is_first_attempt = false;

  static TokenParts of(BytesView token);

  // The batch's first key is in this range.
  KeyRange range() const { return {Bytes(home), end_of(home)}; }
  // Returns what the outcome of this token's batch says to another batch of the same call.
  std::optional<BatchOutcome> for_other_batches(BatchOutcome outcome) const;
};

// Several batches of a call may have outcomes. This leaves the one that counts in `known`.
void keep_decisive(std::optional<BatchOutcome>& known, std::optional<BatchOutcome> another);

}  // namespace keelson::kv
