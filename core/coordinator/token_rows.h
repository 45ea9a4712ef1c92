// Token rows: they recognize a repeated batch where a group's ring of tokens cannot
// (core/state/state_store.h).
//   * A shard that moves takes the recent tokens of its calls along, as rows of the new group. A
//     bare token (core/kv/tokens.h) does not say which keys its batch had, so it goes with any.
//   * A batch over several groups writes its token's row in the same transaction, in the group of
//     its first key. That row moves with the key, too.
// Ordinary batches write these rows, and only leaders look at them, before they propose a batch.
// So replicas of all releases apply the same. Rows of kTokenRowLife ago are removed (resolver.h).
//
//   key   = kTokenRows name:16 [digest of the range:u64]    a row that has moved has the digest
//   value = applied:u8 failed_condition:u32 version:u64 time:u64 from to
//
// The batch had a key in the range. A time of 0 stands for the version of the row. If the batch
// was applied, failed_condition is 1 once the first attempt of its call has come.
#pragma once

#include <optional>

#include "core/kv/rows.h"
#include "core/kv/versions.h"

namespace keelson::kv {

struct TokenRow {
  Bytes name;  // It is TokenFilter::name_of() the token.
  BatchOutcome outcome;
  Timestamp time;  // The batch was decided at this time, or a little earlier.
  KeyRange range;

  // Errors: corrupt.
  static Result<TokenRow> decode(const Row& row);
  // Writes a row that follows the keys of this range.
  Mutation moved_with(const KeyRange& shard) const;
};

// The row that a batch over several groups writes itself.
Bytes own_token_key(BytesView token);
// REQUIRES: the batch has a condition.
Mutation own_token_row(const Batch& batch, const BatchOutcome& outcome);

// Asks a group for all that it knows of a token.
ReadRequest token_request(BytesView token);
// Returns the outcome that counts for the call, if the reply has one. Errors: corrupt.
Result<std::optional<BatchOutcome>> outcome_in(const ReadReply& reply);

}  // namespace keelson::kv
