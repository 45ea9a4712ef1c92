// Tested by the scenario repair_walk, in which every healthy replica must agree with it.
#include "scenarios/node/storms/repairs/true_states.h"

#include "core/kv/group_machine.h"
#include "core/kv/tokens.h"
#include "core/recovery/doubts.h"

namespace keelson::scenarios {

void TrueState::apply(const raft::Entry& entry) {
  if (entry.kind != raft::EntryKind::command) return;
  auto stamped = kv::decode_command(entry.data);
  CHECK(stamped.has_value());
  Marks marks;
  kv::GroupMachine machine(rows, memory, marks);
  const bool is_taken = machine.take_stamp(*stamped);
  const auto mention = [&](const std::vector<kv::Mutation>& writes, bool is_blind) {
    for (const kv::Mutation& one : writes)
      mentions[one.key] = {{entry.index, entry.term}, is_blind, tokens.size()};
  };
  if (auto* const batch = std::get_if<kv::Batch>(&stamped->command)) {
    const bool is_new = is_taken && !tokens.contains(batch->token);
    mention(batch->mutations,
            is_new && !batch->token.empty() && batch->conditions.empty() && transactions.empty());
    if (is_new && machine.apply(stamped->stamp, *batch)->outcome && !batch->token.empty())
      tokens.insert(batch->token);
    return;
  }
  if (const auto* const prepare = std::get_if<kv::Prepare>(&stamped->command))
    transactions[prepare->transaction] = prepare->mutations;
  const auto mention_transaction = [&](const auto& command) {
    if constexpr (requires { command.transaction; })
      mention(transactions[command.transaction], false);
  };
  std::visit(mention_transaction, stamped->command);
  // The machine is the node's own, so it is not trusted to tell a late copy of a lock.
  auto* const finish = std::get_if<kv::Finish>(&stamped->command);
  const kv::Lock* const lock = finish ? memory.locks.find(finish->transaction) : nullptr;
  if (lock != nullptr && lock->prepared_at >= finish->committed_at) finish->committed_at = {};
  if (is_taken) CHECK(machine.apply(stamped->stamp, stamped->command).has_value());
}

const kv::VersionedValue* TrueState::find(BytesView key) const {
  const auto row = rows.map().find(key);
  return row == rows.map().end() ? nullptr : &row->second;
}

kv::Gaps TrueState::gaps() const {
  const kv::VersionedValue* const row = find(kv::kGapsRow);
  return row == nullptr ? kv::Gaps() : kv::Gaps::of(*row);
}

bool TrueState::is_lost(const Bytes& key) const {
  const kv::VersionedValue* const row = find(key);
  if (row != nullptr && row->value == kUndecided) return true;
  const kv::Gaps all = gaps();
  return all.intersects(recovery::range_of_key(key)) &&
         (row == nullptr || row->version <= all.version);
}

bool TrueState::has_token_of(const Mention& mention) const {
  return tokens.size() - mention.tokens_before <= kv::kTokensRemembered();
}

void TrueStates::learn(const raft::Log& log) {
  for (auto index = log.last_index(); log.has_intact(index); index = index.previous()) {
    const raft::LogStart name{index, log.term_at(index)};
    if (links_.contains(name)) return;
    links_[name] = {log.at(index), {index.previous(), log.term_at(index.previous())}};
  }
}

void TrueStates::begin_epoch(const raft::LogStart& first, TrueState state) {
  states_.insert_or_assign(first, std::move(state));
}

bool TrueStates::leads_to(const raft::LogStart& entry, raft::LogStart last) const {
  while (last.index > entry.index && links_.contains(last)) last = links_.at(last).previous;
  return last == entry;
}

const TrueState& TrueStates::at(const raft::LogStart& last) {
  if (!states_.contains(last)) states_.emplace(last, without({}, last));
  return states_.at(last);
}

TrueState TrueStates::without(const std::set<raft::LogIndex>& blank, raft::LogStart last) const {
  std::vector<const raft::Entry*> entries;
  while (!states_.contains(last) || (!blank.empty() && last.index >= *blank.begin())) {
    CHECK(links_.contains(last));
    if (!blank.contains(last.index)) entries.push_back(&links_.at(last).entry);
    last = links_.at(last).previous;
  }
  TrueState state = states_.at(last);
  for (; !entries.empty(); entries.pop_back()) state.apply(*entries.back());
  return state;
}

}  // namespace keelson::scenarios
