// Batches of calls that a client may retry, at any node. README.md has the rules. Tested by
// tests/core/coordinator/token_rows_test.cc.
#include <utility>

#include "core/base/check.h"
#include "core/coordinator/coordinator.h"
#include "core/coordinator/token_rows.h"
#include "core/kv/full_disk.h"
#include "core/kv/tokens.h"

namespace keelson::kv {

Result<BatchOutcome> Coordinator::execute_call(Batch batch, Deadline deadline) {
  batch.token = tagged_token(batch, hash64(new_identifier()));
  Work work(std::move(batch));
  TRY(BatchOutcome outcome, route(work, deadline));
  const Batch& sent = std::get<Batch>(work);
  const bool has_met_retry = outcome.source == BatchOutcome::Source::other_attempt;
  if (!sent.is_first_attempt || !outcome.applied || !has_met_retry) return outcome;
  return note_first_attempt(sent, std::move(outcome), deadline);
}

// A retry has overtaken this first attempt. A call has only one, so any further first attempt with
// this token belongs to another call, and must learn that.
Result<BatchOutcome> Coordinator::note_first_attempt(const Batch& batch, BatchOutcome outcome,
                                                     Deadline deadline) {
  CHECK(batch.is_first_attempt && outcome.applied);
  SOMETIMES(env_.marks, "kv: a first attempt came after its retry");
  TokenRow row{TokenFilter::name_of(batch.token), outcome, Timestamp(outcome.version),
               TokenParts::of(batch.token).range()};
  row.outcome.source = BatchOutcome::Source::first_attempt;
  Batch note{.token = own_token(new_identifier()), .mutations = {row.moved_with(row.range)}};
  note.conditions = {{.key = note.mutations.front().key, .kind = Condition::Kind::absent}};
  allow_on_full_disk(note);
  const GroupId home = group_of(batch.conditions.front().key);
  const auto noted = client_.execute(home, std::move(note), deadline);
  // The call has acted, so no error may say that nothing was done.
  if (!noted) return Error{ErrorCode::timed_out, noted.error().message};
  return noted->applied ? std::move(outcome) : std::move(row.outcome);
}

}  // namespace keelson::kv
