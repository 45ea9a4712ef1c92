// Tested by tests/core/kv/tokens_test.cc.
#include "core/kv/tokens.h"

#include <utility>

#include "core/base/check.h"

namespace keelson::kv {

namespace {

constexpr BytesView kTokenTag{"\0tag", 4};
constexpr std::size_t kTrailerBytes = 2 + kTokenTag.size();
constexpr std::size_t kNonceBytes = 8;
// A shorter home only makes a token move without need.
constexpr std::size_t kHomeBytesMax = 24;

int weight_of(const BatchOutcome& outcome) {
  if (!outcome.applied) return outcome.source == BatchOutcome::Source::this_batch ? 1 : 0;
  if (outcome.source == BatchOutcome::Source::this_batch) return 4;
  return outcome.source == BatchOutcome::Source::first_attempt ? 3 : 2;
}

}  // namespace

Bytes tagged_token(const Batch& batch, std::uint64_t nonce) {
  CHECK(batch.may_be_repeated && !batch.token.empty() && !batch.conditions.empty());
  const BytesView home = BytesView(batch.conditions.front().key).substr(0, kHomeBytesMax);
  Bytes token;
  token.reserve(batch.token.size() + kNonceBytes + home.size() + kTrailerBytes);
  token += batch.token;
  append_u64(token, nonce);
  token += home;
  token += static_cast<char>(home.size());
  token += static_cast<char>(batch.is_first_attempt);
  token += kTokenTag;
  return token;
}

TokenParts TokenParts::of(BytesView token) {
  const TokenParts whole{token.size() <= kOwnTokenBytes ? Form::own : Form::bare, token};
  if (whole.form == Form::own || !token.ends_with(kTokenTag)) return whole;
  const std::size_t trailer = token.size() - kTrailerBytes;
  const std::size_t home_bytes = static_cast<unsigned char>(token[trailer]);
  if (trailer <= kNonceBytes + home_bytes) return whole;
  return {.form = Form::tagged,
          .call = token.substr(0, trailer - home_bytes - kNonceBytes),
          .home = token.substr(trailer - home_bytes, home_bytes),
          .is_first_attempt = token[trailer + 1] != '\0'};
}

std::optional<BatchOutcome> TokenParts::for_other_batches(BatchOutcome outcome) const {
  // A refused batch has done nothing, so its call is still open.
  if (!outcome.applied && form == Form::tagged) return std::nullopt;
  using enum BatchOutcome::Source;
  outcome.source = is_first_attempt ? first_attempt : other_attempt;
  return outcome;
}

void keep_decisive(std::optional<BatchOutcome>& known, std::optional<BatchOutcome> another) {
  CHECK(!another || another->mutations.empty());  // Only the caller of the store gets those back.
  if (another && (!known || weight_of(*another) > weight_of(*known))) known = std::move(another);
}

}  // namespace keelson::kv
