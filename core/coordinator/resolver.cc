// Tested by tests/core/coordinator/transaction_test.cc and the storms of transactions.
#include "core/coordinator/resolver.h"

#include <utility>

#include "core/base/check.h"
#include "core/kv/group_machine.h"
#include "core/kv/lost_value.h"
#include "core/kv/rows.h"
#include "core/kv/transaction_age.h"
#include "core/runtime/knob.h"

namespace keelson::kv {

namespace {

constexpr Knob<std::size_t> kFinishingMax{"coordinator.resolver.finishing_max", 256, 1};
// For telling all groups what was decided; the leaders look after the rest.
constexpr Knob<Duration> kFinishTime{"coordinator.resolver.finish_time", std::chrono::seconds(5),
                                     std::chrono::milliseconds(200)};
constexpr Knob<Duration> kLookAfterInterval{"coordinator.resolver.look_after_interval",
                                            std::chrono::seconds(1),
                                            std::chrono::milliseconds(100)};
// Decisions looked at in one turn.
constexpr Knob<std::size_t> kRecordsAtOnce{"coordinator.resolver.records_at_once", 64, 2};
constexpr Knob<std::size_t> kTokenRowsAtOnce{"coordinator.resolver.token_rows_at_once", 512, 3};
constexpr Duration kTokenSweepInterval = kTokenRowLife / 5;

}  // namespace

Resolver::Resolver(Env& env, const CoordinatorOptions& options, GroupClient& client,
                   Timestamps& timestamps, raft::RaftNode& raft, StateStore& state)
    : env_(env), options_(options), client_(client), timestamps_(timestamps), raft_(raft),
      state_(state), records_(state, {Bytes(kRecordRows), end_of(kRecordRows)}),
      old_versions_(state, {Bytes(kHistoryRows), end_of(kHistoryRows)}),
      finishing_(env.scheduler), fibers_(env.scheduler) {}

void Resolver::start() {
  fibers_.spawn("looking after transactions", [this] { look_after_loop(); });
}

void Resolver::stop() {
  finishing_.stop();
  fibers_.stop();
}

// --- a lock that was met ---

Result<CommandResult> Resolver::decision_about(const Lock& lock, Deadline deadline) {
  Bytes row(kRecordRows);
  row += lock.transaction;
  // Mostly it is decided, or not over: no entry is needed to see that.
  TRY(const ReadReply reply, client_.read(lock.primary, {.keys = {row}}, deadline));
  if (const auto& found = reply.values.at(0)) {
    TRY(const Record record, decode_record(found->value));
    if (record.committed_at == Timestamp()) {
      return CommandResult{.status = CommandResult::Status::aborted};
    }
    return CommandResult{.status = CommandResult::Status::done, .at = record.committed_at};
  }
  if (timestamps_.now() <= lock.expires_at) {
    return CommandResult{.status = CommandResult::Status::pending};
  }
  return client_.command(lock.primary,
                                 Decide{.transaction = lock.transaction,
                                        .kind = Decide::Kind::abort_if_expired,
                                        .expires_at = lock.expires_at},
                                 {}, deadline);
}

Result<bool> Resolver::resolve(GroupId group, const Lock& lock, Deadline deadline) {
  CHECK(!lock.transaction.empty());
  // Once all groups know, the decision is forgotten: nobody could say any more what it was.
  if (state_.memory(group).locks.find(lock.transaction) == nullptr) return true;
  TRY(const CommandResult decision, decision_about(lock, deadline));
  if (decision.status == CommandResult::Status::pending) return false;
  const bool is_committed = decision.status == CommandResult::Status::done;
  CHECK(is_committed || decision.status == CommandResult::Status::aborted);
  SOMETIMES(env_.marks, "kv: a lock was resolved by somebody else");
  if (is_committed) SOMETIMES(env_.marks, "kv: a transaction was rolled forward");
  TRY(client_.command(
      group, Finish{.transaction = lock.transaction, .committed_at = decision.at}, decision.at,
      deadline));
  ++counts_.resolved;
  if (!is_committed) ++counts_.rolled_back;
  return true;
}

// --- after the decision ---

bool Resolver::finish(const Bytes& transaction, Timestamp committed_at,
                      const std::vector<GroupId>& groups, Deadline deadline) {
  bool all_know = true;
  for (const GroupId group : groups) {
    const auto done = client_.command(
        group, Finish{.transaction = transaction, .committed_at = committed_at}, committed_at,
        deadline);
    all_know = all_know && done.has_value();
  }
  return all_know;
}

void Resolver::finish_later(const Bytes& transaction, Timestamp committed_at,
                            std::vector<GroupId> groups, std::optional<GroupId> primary) {
  if (finishing_.size() >= kFinishingMax()) return;
  finishing_.spawn("finish transaction", [this, transaction, committed_at, primary,
                                          groups = std::move(groups)] {
    const Deadline deadline = Deadline::in(env_.clock, kFinishTime());
    if (!finish(transaction, committed_at, groups, deadline) || !primary) return;
    // If it fails, the primary's leader looks after it.
    (void)client_.command(*primary, Forget{transaction}, {}, deadline);
  });
}

// --- what nobody meets ---

void Resolver::look_after_loop() {
  while (true) {
    env_.scheduler.sleep_for(kLookAfterInterval());
    for (const GroupId group : raft_.groups()) {
      if (!client_.leads(group)) continue;
      look_after_locks(group);
      look_after_records(group);
      collect_garbage(group);
      collect_token_rows(group);
    }
  }
}

void Resolver::look_after_locks(GroupId group) {
  for (const Lock& lock : state_.memory(group).locks.locks()) {
    if (timestamps_.now() <= lock.expires_at) continue;
    SOMETIMES(env_.marks, "kv: a leader resolved an expired lock");
    // What fails comes again.
    (void)resolve(group, lock, Deadline::in(env_.clock, kLookAfterInterval()));
  }
}

void Resolver::look_after_records(GroupId group) {
  const auto rows = records_.scan(group, kRecordsAtOnce());
  if (!rows) return;
  const Duration is_over = 2 * options_.transaction_ttl;
  for (const Row& row : *rows) {
    const Timestamp decided(row.value.version);
    const auto record = decode_record(row.value.value);
    if (!record || timestamps_.now() < decided + is_over) continue;
    const Bytes transaction = row.key.substr(kRecordRows.size());
    const Deadline deadline = Deadline::in(env_.clock, kLookAfterInterval());
    if (!finish(transaction, record->committed_at, record->participants, deadline)) continue;
    ++counts_.looked_after;
    SOMETIMES(env_.marks, "kv: a leader carried out a decision");
    // Before that a Prepare may come that must be refused, or the coordinator may ask again.
    if (timestamps_.now() <= decided + kTransactionAge()) continue;
    (void)client_.command(group, Forget{transaction}, {}, deadline);
  }
}

void Resolver::collect_garbage(GroupId group) {
  Bytes& from = collected_to_[group];
  const Bytes first = from.empty() ? Bytes(kHistoryRows) : from;
  const auto rows = from.empty() ? old_versions_.scan(group, 1)
                                 : state_.scan(group, first, end_of(kHistoryRows), 1);
  // An old version whose value is lost is collected like any other.
  if (!rows && rows.error().code != kValueIsLost) return;
  if (rows && rows->empty()) {
    from.clear();
    return;
  }
  // Clients may write many pages of old versions in one interval, so one command is not enough.
  const Deadline deadline = Deadline::in(env_.clock, kLookAfterInterval());
  for (from = first; !from.empty() && env_.clock.now() < deadline.at;) {
    const auto done = client_.command(group, CollectGarbage{from}, {}, deadline);
    if (!done) return;
    from = done->next;
  }
}

// The rows are not in the order of their age, so a sweep reads them all.
void Resolver::collect_token_rows(GroupId group) {
  if (state_.memory(group).token_rows.is_empty()) return;
  auto& [next, due] = token_sweeps_[group];
  const Timestamp now = timestamps_.now();
  if (next.empty()) {
    if (now < due) return;
    next = kTokenRows;
    due = now + kTokenSweepInterval;
  }
  const Deadline deadline = Deadline::in(env_.clock, kLookAfterInterval());
  while (!next.empty() && env_.clock.now() < deadline.at) {
    const auto rows = state_.scan(group, next, end_of(kTokenRows), kTokenRowsAtOnce());
    if (!rows) return;
    Batch batch;
    for (const Row& row : *rows) {
      if (now <= Timestamp(row.value.version) + kTokenRowLife) continue;
      batch.mutations.push_back({row.key, std::nullopt});
    }
    // A row that a move writes again meanwhile has an outcome that is just as old.
    if (!batch.mutations.empty() && !client_.execute(group, std::move(batch), deadline)) return;
    next = rows->size() < kTokenRowsAtOnce() ? Bytes() : rows->back().key + '\0';
  }
}

}  // namespace keelson::kv
