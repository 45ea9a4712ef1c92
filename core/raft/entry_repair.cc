// Tested by tests/core/raft/damaged_entries_test.cc and the scenario raft_walk.
#include "core/raft/entry_repair.h"

#include "core/raft/quorum.h"

namespace keelson::raft {

namespace {

// A leader repairs its followers, and a recovery repairs a sealed log.
bool is_on_its_own(const Raft& core, Instant now) {
  return !core.leader_is_alive(now) && !core.is_replaced() && core.promises_are_durable();
}

}  // namespace

std::optional<LogStart> EntryRepair::wanted_by(const Raft& core) {
  if (core.is_replaced()) return std::nullopt;
  if (core.last_applicable() < core.last_log_index()) {
    const LogIndex index = core.last_applicable().next();
    return LogStart{index, core.log().term_at(index)};
  }
  if (!core.needs_snapshot() || core.is_removed()) return std::nullopt;
  // Only a state helps, so it asks in a term of which no log has an entry.
  return LogStart{core.log_start().index, first_term_of(epoch_of(core.current_term()))};
}

EntryAnswer EntryRepair::answer(const Raft& core, LogIndex applied, NodeId asker,
                                const LogStart& entry, Instant now) {
  using Kind = EntryAnswer::Kind;
  EntryAnswer said{.term = core.current_term(), .incarnation = core.incarnation()};
  const Log& log = core.log();
  const bool is_in_log = log.contains(entry.index, entry.term);
  // A replica that waits for the first snapshot of an epoch has none of its entries.
  const bool may_judge = !core.leader_is_alive(now) && core.promises_are_durable() &&
                         epoch_of(said.term) == epoch_of(entry.term);
  if (is_in_log && log.has_intact(entry.index)) {
    said.kind = Kind::has_entry;
    said.data = log.at(entry.index).data;
  } else if (may_judge && entry.index <= applied && may_give_snapshot(core) &&
             core.configuration().find(asker) != nullptr) {
    said.kind = Kind::has_state;
  } else if (may_judge && !is_in_log) {
    said.kind = Kind::never_had_it;
  }
  return said;
}

// A sealed replica applies entries that were never committed.
bool EntryRepair::may_give_snapshot(const Raft& core) {
  return !core.needs_snapshot() && !core.is_replaced();
}

// A state must not outlast the term in which it was learned to be committed (raft.cc).
bool EntryRepair::may_take_snapshot(const Raft& core, const InstallSnapshot& snapshot,
                                    Instant now) {
  const std::optional<LogStart> wanted = wanted_by(core);
  return wanted && wanted->index <= snapshot.id.index && is_on_its_own(core, now) &&
         snapshot.term <= core.current_term() &&
         epoch_of(snapshot.id.term) == epoch_of(core.current_term());
}

std::vector<NodeId> EntryRepair::conclude(Raft& core, Instant now) const {
  std::vector<NodeId> donors;
  bool needs_later_term = false;
  for (const auto& [peer, said] : answers_) {
    if (said.kind == EntryAnswer::Kind::has_entry) {
      core.repair_entry({entry_.term, entry_.index, EntryKind::command, said.data});
    } else if (said.kind == EntryAnswer::Kind::has_state) {
      donors.push_back(peer);
      needs_later_term = needs_later_term || said.term > core.current_term();
    }
  }
  if (wanted_by(core) != entry_ || !is_on_its_own(core, now)) return {};
  if (core.may_drop_from(entry_.index) && leaves_no_quorum(core, Term())) {
    const Term unled = core.last_led_term().next();
    if (core.current_term() >= unled && leaves_no_quorum(core, unled)) {
      core.drop_from(entry_.index, now);
      return {};
    }
    needs_later_term = true;
  }
  if (!needs_later_term) return donors;
  core.end_term(now);
  return {};
}

// Counts the peers that lacked the entry in the term `least` or a later one.
bool EntryRepair::leaves_no_quorum(const Raft& core, Term least) const {
  const auto rules_out = [&](const Configuration& configuration) {
    std::set<NodeId> may_have_it;
    for (const NodeId id : configuration.nodes()) {
      const auto said = answers_.find(id);
      if (said == answers_.end() || said->second.kind != EntryAnswer::Kind::never_had_it ||
          said->second.term < least ||
          said->second.incarnation != configuration.find(id)->incarnation) {
        may_have_it.insert(id);
      }
    }
    return !configuration.members.empty() && !is_quorum(configuration, may_have_it);
  };
  const Configuration& latest = core.configuration();
  return rules_out(latest) &&
         (latest.index < entry_.index || rules_out(core.committed_configuration()));
}

}  // namespace keelson::raft
