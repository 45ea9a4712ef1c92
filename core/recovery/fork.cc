// Tested by tests/core/recovery/fork_test.cc and tests/core/node/copies_test.cc.
#include "core/recovery/fork.h"

#include <algorithm>
#include <set>
#include <utility>

#include "core/kv/command.h"
#include "core/kv/job_mark.h"
#include "core/raft/log.h"

namespace keelson::recovery {

namespace {

constexpr std::size_t kTermsMax = 8;

// Two logs that have an entry of one term agree up to it (§5.3). The terms before those that the
// fork names are taken to be committed, and so to be in both.
bool founder_had(const Fork& fork, raft::Term term, raft::LogIndex index) {
  if (!fork.ends.empty() && term < fork.ends.back().term) return true;
  return std::ranges::any_of(
      fork.ends, [&](const TermEnd& end) { return end.term == term && index <= end.index; });
}

// `prepared` has the transactions whose Prepare was looked at before.
bool is_write(const kv::Command& command, const IsOfClients& is_of_clients,
              std::set<Bytes>& prepared) {
  const auto has_clients_row = [&](const std::vector<kv::Mutation>& mutations) {
    return std::ranges::any_of(mutations, std::cref(is_of_clients), &kv::Mutation::key);
  };
  if (const auto* const batch = std::get_if<kv::Batch>(&command))
    return !kv::has_job_mark(batch->token) && has_clients_row(batch->mutations);
  if (const auto* const prepare = std::get_if<kv::Prepare>(&command)) {
    prepared.insert(prepare->transaction);
    return !kv::has_job_mark(prepare->transaction) && has_clients_row(prepare->mutations);
  }
  // Only its Prepare shows what a transaction writes.
  const auto is_unknown = [&](const Bytes& transaction) {
    return !kv::has_job_mark(transaction) && !prepared.contains(transaction);
  };
  if (const auto* const decide = std::get_if<kv::Decide>(&command))
    return decide->kind == kv::Decide::Kind::commit && is_unknown(decide->transaction);
  if (const auto* const finish = std::get_if<kv::Finish>(&command))
    return finish->committed_at != kv::Timestamp() && is_unknown(finish->transaction);
  // The group that had this shard may have dropped its rows since.
  return std::holds_alternative<kv::OwnRange>(command);
}

}  // namespace

std::vector<TermEnd> term_ends_of(const raft::Log& log) {
  std::vector<TermEnd> ends{{log.last_term(), log.last_index()}};
  while (ends.size() < kTermsMax && ends.back().term > log.start().term) {
    const raft::LogIndex index = log.last_agreeable(ends.back().index, ends.back().term.previous());
    ends.push_back({log.term_at(index), index});
  }
  return ends;
}

bool add_fork(std::vector<Fork>& forks, const Fork& fork) {
  for (Fork& known : forks) {
    if (known.group != fork.group || known.old_epoch() != fork.old_epoch()) continue;
    if (std::pair(fork.epoch, fork.last()) <= std::pair(known.epoch, known.last())) return false;
    known = fork;
    return true;
  }
  forks.push_back(fork);
  return true;
}

// A recovery from a later epoch than the log's says nothing of it: the one before has.
const Fork* fork_for(const std::vector<Fork>& forks, GroupId group, raft::Term current,
                     raft::Term of_log) {
  const Fork* latest = nullptr;
  for (const Fork& fork : forks) {
    const bool applies = fork.group == group && fork.epoch > raft::epoch_of(current) &&
                         fork.old_epoch() <= raft::epoch_of(of_log);
    if (applies && (latest == nullptr || fork.epoch > latest->epoch)) latest = &fork;
  }
  return latest;
}

bool has_writes_beyond(const Fork& fork, const raft::Log& log, kv::Timestamp applied,
                       const IsOfClients& is_of_clients) {
  // The recovery would have chosen the same founder if this replica had taken part.
  if (TermEnd{log.last_term(), log.last_index()} <= fork.last()) return false;
  raft::LogIndex index = log.last_index();
  while (index > log.start().index && !founder_had(fork, log.term_at(index), index))
    index = index.previous();
  // Of the entries that have left the log, the state only tells whether any had a stamp.
  const bool is_cut = !founder_had(fork, log.term_at(index), index) && index != raft::LogIndex();
  if (is_cut && applied != kv::Timestamp() && applied != fork.last_stamp) return true;
  std::set<Bytes> prepared;
  for (index = index.next(); index <= log.last_index(); index = index.next()) {
    if (!log.has_intact(index)) return true;
    if (log.at(index).kind != raft::EntryKind::command) continue;
    const auto stamped = kv::decode_command(log.at(index).data);
    if (!stamped || is_write(stamped->command, is_of_clients, prepared)) return true;
  }
  return false;
}

}  // namespace keelson::recovery
