// Tested by tests/core/coordinator/token_rows_test.cc.
#include "core/coordinator/token_export.h"

#include "core/coordinator/token_rows.h"
#include "core/kv/token_filter.h"

namespace keelson::kv {

void TokenExport::start() {
  fiber_.spawn("export tokens", [this] {
    while (true) {
      const bool is_needed = has_older_member_();
      if (!is_needed) time_ends_ = env_.clock.now() + 5 * timeout_;
      for (const GroupId group : raft_.groups()) {
        if (is_needed) (void)write_rows(group, Deadline::in(env_.clock, timeout_));
      }
      (void)woken_.wait(Deadline::in(env_.clock, is_needed ? timeout_ / 8 : timeout_));
    }
  });
}

void TokenExport::stop() {
  fiber_.stop();
  const Deadline deadline = Deadline::in(env_.clock, timeout_);
  for (const GroupId group : raft_.groups()) {
    if (raft_.core(group).configuration().voters_count() == 1) (void)write_rows(group, deadline);
  }
}

// The rows are one batch, so that no transfer of leadership comes between them.
Result<void> TokenExport::write_rows(GroupId group, Deadline deadline) {
  if (!client_.leads(group)) return {};
  TRY(const auto tokens, state_.tokens(group, next_[group], state_.tokens_remembered(group)));
  Batch batch;
  for (const RememberedToken& token : tokens) {
    const TokenParts parts = TokenParts::of(token.token);
    const std::optional<BatchOutcome> outcome = parts.for_other_batches(token.outcome);
    const bool is_old = token.time + kTokenRowLife < state_.memory(group).clock.last;
    if (parts.form != TokenParts::Form::tagged || !outcome || is_old) continue;
    const TokenRow row{TokenFilter::name_of(token.token), *outcome, token.time, parts.range()};
    batch.mutations.push_back(row.moved_with(row.range));
  }
  if (!batch.mutations.empty()) TRY(client_.execute(group, std::move(batch), deadline));
  if (!tokens.empty()) next_[group] = tokens.back().number + 1;
  return {};
}

}  // namespace keelson::kv
