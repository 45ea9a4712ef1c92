// Entries whose data the disk has damaged. The rules follow "Protocol-Aware Recovery for
// Consensus-Based Storage" (FAST 2018). The index and the term of such an entry are still known.
//
//   * The entry stays in the log, so the node votes as it did before the damage.
//   * The node does not stand for election, and does not apply the entry or a later one.
//   * Any copy with the same index and term repairs it (Log Matching).
//   * It leaves the log only as any entry does: for a leader's entry, or for a state that has it.
//     So no node has to decide whether it was committed.
//
// Tested by tests/core/raft/damaged_entries_test.cc and the scenario raft_walk.
#include "core/base/check.h"
#include "core/raft/raft.h"
#include "core/raft/raft_node.h"
#include "core/raft/raft_node_state.h"

namespace keelson::raft {

void Raft::repair_entry(const Entry& copy) {
  // A recovery applies the rest of a sealed log by itself.
  if (is_replaced()) return;
  if (log_.repair(copy)) SOMETIMES(marks_, "raft: damaged entry repaired");
}

// A leader of any release answers this refusal with the entry, or with a snapshot.
void Raft::ask_for_damaged_entry(NodeId leader) {
  const LogIndex intact = last_applicable();
  CHECK(log_.damaged().contains(intact.next()));
  SOMETIMES(marks_, "raft: asked the leader for a damaged entry");
  reply(leader, AppendEntriesReply{.term = persistent_.current_term,
                                   .success = false,
                                   .match_index = intact,
                                   .match_term = log_.term_at(intact),
                                   .round = heard_round_,
                                   .is_reluctant = is_reluctant_});
}

void RaftNode::repair_entry(GroupId id, const Entry& copy) {
  Group& group = find(id);
  group.core.repair_entry(copy);
  wake(group);
}

}  // namespace keelson::raft
