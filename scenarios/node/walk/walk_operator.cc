// Tested by tests/scenarios/node/walk/walk_test.cc.
#include "scenarios/node/walk/walk_operator.h"

namespace keelson::scenarios {

void WalkOperator::change_members(NodeId leader) {
  const raft::Configuration& present = cluster_.node(leader).core().configuration();
  raft::Configuration next{.index = {}, .members = present.members, .outgoing = {}};
  for (int changes = sim::pick(draws_, {1, 1, 2, 3}); changes > 0; --changes) {
    const NodeId id(1 + draws_.choose(cluster_.nodes().size()));
    const Incarnation disk = cluster_.node(id).observed().incarnation;
    const raft::Member* const known = present.find(id);
    if (known == nullptr || known->incarnation != disk) {
      // As in RaftNode, a new disk first becomes a learner, in a change of its own.
      next.members = present.members;
      next.members[id] = {.incarnation = disk, .is_voter = false};
      break;
    }
    next.members[id] = {.incarnation = disk, .is_voter = !known->is_voter};
    if (draws_.chance(known->is_voter ? 500'000 : 100'000)) next.members.erase(id);
  }
  propose(leader, next);
}

void WalkOperator::remove(NodeId leader, NodeId member) {
  raft::Configuration next;
  next.members = cluster_.node(leader).core().configuration().members;
  if (next.members.erase(member) > 0) propose(leader, next);
}

void WalkOperator::propose(NodeId leader, const raft::Configuration& next) {
  if (next.voters_count() == 0) return;
  cluster_.give(leader, "is asked to change the members to " + describe(next),
                [&](ExploredNode& node) { node.propose_members(next.members); });
}

void WalkOperator::tell_removal(NodeId id) {
  for (const auto& node : cluster_.nodes()) {
    const raft::Configuration& committed = node->core().committed_configuration();
    if (node->leads() && committed.find(id) == nullptr) removals_[id] = committed.index;
  }
  if (!removals_.contains(id)) return;
  cluster_.give(id, "hears of its removal", [&](ExploredNode& node) {
    node.call([&](raft::Raft& core) { core.note_removal(removals_[id], cluster_.now()); });
  });
}

void WalkOperator::plan_recovery(NodeId founder) {
  const raft::Epoch epoch = raft::epoch_after(raft::first_term_of(newest_epoch()), {}, founder);
  raft::Configuration first{.index = raft::first_index_of(epoch), .members = {}, .outgoing = {}};
  for (const auto& node : cluster_.nodes()) {
    const Observed& each = node->observed();
    first.members[each.node] = {.incarnation = each.incarnation, .is_voter = each.node == founder};
  }
  recoveries_.push_back(
      {cluster_.node(founder).observed().disk(),
       {raft::first_term_of(epoch), first.index, raft::EntryKind::configuration, encode(first)}});
}

void WalkOperator::recover(NodeId id, std::size_t nth) {
  const Recovery& recovery = recoveries_.at(nth);
  cluster_.give(id, "takes part in a forced recovery", [&](ExploredNode& node) {
    node.call([&](raft::Raft& core) {
      core.enter_epoch(raft::epoch_of(recovery.first.term), cluster_.now());
    });
    // RaftNode::seal() waits for this, so that the old leader's chunks are in the queue before.
    if (!node.core().promises_are_durable()) return;
    node.ask_applier(ExploredApplier::CommitLog{});
    if (node.observed().disk() != recovery.founder) return;
    node.ask_applier(ExploredApplier::BeginEpoch{recovery.first});
  });
}

raft::Epoch WalkOperator::newest_epoch() const {
  return recoveries_.empty() ? raft::Epoch() : raft::epoch_of(recoveries_.back().first.term);
}

}  // namespace keelson::scenarios
