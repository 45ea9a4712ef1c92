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

Bytes encode_token_row(const BatchOutcome& outcome, Timestamp time, const KeyRange& range) {
  const Bytes to =
      range.to.size() > kBoundBytes ? end_of(range.to.substr(0, kBoundBytes)) : range.to;
  return packed(static_cast<std::uint8_t>(outcome.applied),
                static_cast<std::uint32_t>(outcome.failed_condition), outcome.version, time,
                range.from.substr(0, kBoundBytes), to);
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
  token.outcome.failed_condition = failed_condition;
  if (token.time == Timestamp()) {
    token.time = Timestamp(row.value.version);
    if (token.outcome.applied) token.outcome.version = row.value.version;
  }
  return token;
}

// Two shards of one group may bring the same token, and each may move on by itself.
Mutation TokenRow::moved_with(const KeyRange& shard) const {
  CHECK(name.size() == TokenFilter::kNameBytes && time != Timestamp());
  Bytes key = Bytes(kTokenRows) + name;
  append_u64(key, hash64(shard.from, hash64(shard.to)));
  return {std::move(key), encode_token_row(outcome, time, shard)};
}

Bytes own_token_key(BytesView token) {
  return Bytes(kTokenRows) + TokenFilter::name_of(token);
}

Mutation own_token_row(const Batch& batch, const BatchOutcome& outcome) {
  CHECK(!batch.token.empty() && !batch.conditions.empty());
  const Bytes& key = batch.conditions.front().key;
  return {own_token_key(batch.token), encode_token_row(outcome, Timestamp(), {key, key + '\0'})};
}

ReadRequest token_request(BytesView token) {
  const Bytes first = own_token_key(token);
  return {.range = KeyRange{first, end_of(first)}, .rows_limit = 1, .token = Bytes(token)};
}

Result<std::optional<BatchOutcome>> outcome_in(const ReadReply& reply) {
  if (reply.outcome || reply.rows.empty()) return reply.outcome;
  TRY(TokenRow row, TokenRow::decode(reply.rows.front()));
  return std::optional(std::move(row.outcome));
}

}  // namespace keelson::kv
