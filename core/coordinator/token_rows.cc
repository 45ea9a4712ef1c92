// Tested by tests/core/coordinator/token_rows_test.cc.
#include "core/coordinator/token_rows.h"

#include <utility>

#include "core/base/check.h"
#include "core/base/packed.h"
#include "core/kv/token_filter.h"

namespace keelson::kv {

namespace {

// Keys may be long. A range that is a little too wide only moves a token without need.
constexpr std::size_t kBoundBytes = 24;
// A call has a row for each form of its token, and one for each shard that 0.10.0 has moved.
constexpr std::size_t kRowsOfCallMax = 64;

bool has_first_attempt(const BatchOutcome& outcome) {
  return outcome.source == BatchOutcome::Source::first_attempt;
}

Bytes encode_token_row(const BatchOutcome& outcome, Timestamp time, const KeyRange& range) {
  const Bytes to =
      range.to.size() > kBoundBytes ? end_of(range.to.substr(0, kBoundBytes)) : range.to;
  const auto detail = outcome.applied ? has_first_attempt(outcome) : outcome.failed_condition;
  return packed(static_cast<std::uint8_t>(outcome.applied), static_cast<std::uint32_t>(detail),
                outcome.version, time, range.from.substr(0, kBoundBytes), to);
}

}  // namespace

Result<TokenRow> TokenRow::decode(const Row& row) {
  CHECK(row.key.starts_with(kTokenRows));
  TokenRow token;
  token.name = row.key.substr(kTokenRows.size(), TokenFilter::kNameBytes);
  std::uint8_t applied = 0;
  std::uint32_t failed_condition = 0;
  if (!unpack(row.value.value, applied, failed_condition, token.outcome.version, token.time,
              token.range.from, token.range.to)) {
    return Error{ErrorCode::corrupt, "a token's row"};
  }
  token.outcome.applied = applied != 0;
  token.outcome.failed_condition = applied != 0 ? 0 : failed_condition;
  using enum BatchOutcome::Source;
  token.outcome.source = applied != 0 && failed_condition != 0 ? first_attempt : other_attempt;
  if (token.time == Timestamp()) {
    token.time = Timestamp(row.value.version);
    if (token.outcome.applied) token.outcome.version = row.value.version;
  }
  return token;
}

// The rows of one call must not replace each other.
Mutation TokenRow::moved_with(const KeyRange& shard) const {
  CHECK(name.size() == TokenFilter::kNameBytes && time != Timestamp());
  Bytes key = Bytes(kTokenRows) + name;
  append_u64(key, hash64(shard.from, hash64(shard.to)) + has_first_attempt(outcome));
  return {std::move(key), encode_token_row(outcome, time, shard)};
}

Bytes own_token_key(BytesView token) {
  return Bytes(kTokenRows) + TokenFilter::name_of(token);
}

Mutation own_token_row(const Batch& batch, const BatchOutcome& outcome) {
  CHECK(!batch.token.empty() && !batch.conditions.empty());
  const Bytes& key = batch.conditions.front().key;
  const auto noted = TokenParts::of(batch.token).for_other_batches(outcome).value_or(outcome);
  return {own_token_key(batch.token), encode_token_row(noted, Timestamp(), {key, key + '\0'})};
}

ReadRequest token_request(BytesView token) {
  const Bytes first = own_token_key(token);
  return {
      .range = KeyRange{first, end_of(first)}, .rows_limit = kRowsOfCallMax, .token = Bytes(token)};
}

Result<std::optional<BatchOutcome>> outcome_in(const ReadReply& reply) {
  std::optional<BatchOutcome> known = reply.outcome;
  for (const Row& row : reply.rows) {
    TRY(TokenRow token, TokenRow::decode(row));
    keep_decisive(known, std::move(token.outcome));
  }
  return known;
}

}  // namespace keelson::kv
