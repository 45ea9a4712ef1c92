// Entries whose data the disk has damaged. The rules follow "Protocol-Aware Recovery for
// Consensus-Based Storage" (FAST 2018). The index and the term of such an entry are still known.
//
//   * The entry stays in the log, so the node votes as it did before the damage.
//   * The node does not stand for election, and does not apply the entry or a later one.
//   * Any copy with the same index and term repairs it (Log Matching).
//   * A leader sends the entry again, or replaces it. entry_repair.h has the rules without one.
//
// Tested by tests/core/raft/damaged_entries_test.cc and the scenario raft_walk.
#include <fmt/format.h>

#include "core/base/check.h"
#include "core/raft/entry_repair.h"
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

// To its peers, this node looks like a candidate that has lost all their replies.
void Raft::end_term(Instant now) {
  CHECK(!may_stand() && !leader_is_alive(now) && !is_replaced());
  become_follower(persistent_.current_term.next(), now);
  wait_.end_restart();
  persistent_.voted_for = options_.id;
  request_votes(/*leadership_transfer=*/false);
  // The entry may be dropped only if the former voters have also entered this term.
  for (const NodeId id : committed_configuration().nodes()) {
    if (id == options_.id || configuration().is_voter(id)) continue;
    if (!committed_configuration().is_voter(id)) continue;
    SOMETIMES(marks_, "raft: a former voter was told of a term that a repair has ended");
    reply(id, RequestVote{.term = persistent_.current_term,
                          .last_log_index = log_.last_index(),
                          .last_log_term = log_.last_term()});
  }
  after_input(now);
}

// A replica without its state does not know the voters. write_drop() needs the entry before.
bool Raft::may_drop_from(LogIndex first) const {
  return !needs_snapshot_ && first > commit_index_ && !log_.damaged().empty() &&
         *log_.damaged().begin() == first;
}

void Raft::drop_from(LogIndex first, Instant now) {
  CHECK(may_drop_from(first) && persistent_.current_term > last_led_term_);
  SOMETIMES(marks_, "raft: damaged entry dropped");
  log_.truncate_from(first);
  forget_configurations_from(first);
  has_dropped_ = true;
  after_input(now);
}

// On the disk, an entry replaces all later ones. So the last one is written once more.
void Raft::write_drop(Ready& ready) {
  has_dropped_ = false;
  if (!ready.entries_in_log.empty()) return;
  if (log_.last_index() == log_.start().index) {
    ready.log_restart = log_.start();
  } else {
    ready.entries_in_log = {EntryView::of(log_.at(log_.last_index()))};
  }
}

std::vector<NodeId> RaftNode::conclude(GroupId id, const EntryRepair& repair) {
  Group& group = find(id);
  const LogIndex last = group.core.last_log_index();
  std::vector<NodeId> donors = repair.conclude(group.core, env_.clock.now());
  if (group.core.last_log_index() < last) {
    env_.log.event("raft", fmt::format("{}: drops the damaged entry {}, which was never committed",
                                       to_string(id), repair.entry().index.value));
  }
  wake(group);
  return donors;
}

bool RaftNode::take_fetched_chunk(GroupId id, NodeId from, InstallSnapshot message) {
  Group& group = find(id);
  if (!EntryRepair::may_take_snapshot(group.core, message, env_.clock.now())) return false;
  ++group.chunks_queued;
  to_apply_.push_back({&group, ReceivedChunk{from, std::move(message), /*is_from_leader=*/false}});
  to_apply_changed_.notify_one();
  while (group.chunks_queued > 0) env_.scheduler.sleep_for(std::chrono::milliseconds(1));
  return true;
}

void RaftNode::repair_entry(GroupId id, const Entry& copy) {
  Group& group = find(id);
  group.core.repair_entry(copy);
  wake(group);
}

}  // namespace keelson::raft
