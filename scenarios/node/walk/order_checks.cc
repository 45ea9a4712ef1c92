// Tested by the planted bugs of raft_walk, and by tests/guards.
#include "scenarios/node/walk/order_checks.h"

#include <algorithm>

namespace keelson::scenarios {

void OrderChecks::demand(bool holds, const char* oracle, const ExploredNode& node,
                         std::string_view what) {
  if (!holds) context_.fail(oracle, what, concat({to_string(node.observed().node), " ", what}));
}

OrderChecks::Contact& OrderChecks::contact_of(const ExploredNode& node, raft::Term term) {
  return terms_[term].contacts.at(disk_number(node.observed().node, node.observed().incarnation));
}

void OrderChecks::on_received(const ExploredNode& node, const WalkedPacket& packet) {
  const raft::Message& message = packet.message;
  if (term_of(message) != node.core().current_term()) return;
  if (std::holds_alternative<raft::AppendEntries>(message) ||
      std::holds_alternative<raft::InstallSnapshot>(message)) {
    Contact& contact = contact_of(node, term_of(message));
    contact.newest_sent = std::max(contact.newest_sent, packet.sent_at);
    contact.waits_until = context_.world.now() + material_.options.election_timeout;
    contact.loyal_until = contact.waits_until;
  }
  const auto* const reply = std::get_if<raft::AppendEntriesReply>(&message);
  if (reply == nullptr || !reply->needs_snapshot) return;
  demand(node.core().match_indexes()[packet.from].value == 0, "progress", node,
         "counts a member without its state as a copy");
}

// Of the probes that share a token, the last one demands most.
void OrderChecks::on_probe(const ExploredNode& node, raft::ReadToken token) {
  const Observed& seen = node.observed();
  probes_[{seen.node, token}] = {
      seen.term, context_.world.now(), committed_[seen.epoch()], {seen.voters}};
}

void OrderChecks::on_refused(const ExploredNode& node, NodeId peer) {
  const ExploredNode& refuser = *nodes_[peer.value - 1];
  if (refuser.leads()) contact_of(node, refuser.observed().term).loyal_until = {};
}

void OrderChecks::on_step(const ExploredNode& node, const ExploredNode::Effects& effects) {
  const Observed& seen = node.observed();
  if (seen.commit_index != effects.commit_before && !seen.is_sealed()) {
    committed_[seen.epoch()] = std::max(committed_[seen.epoch()], seen.commit_index);
  }
  for (auto& [key, probe] : probes_) {
    if (key.first != seen.node || probe.term != seen.term) continue;
    if (probe.voters.back() != seen.voters) probe.voters.push_back(seen.voters);
  }
  for (const raft::Outgoing& outgoing : effects.sent) on_sent(node, outgoing.message);
  for (const raft::ReadResult& read : effects.reads) check_answer(node, read);
  if (effects.has_left_group) check_departure(node);
  demand(!node.core().needs_snapshot() || !effects.has_new_log || effects.is_restart, "lost state",
         node, "takes entries without its state, so it can commit the removal of the last copy");
  check_configurations(node);
  if (node.leads()) check_progress(node);
  for (const auto& each : nodes_) {
    if (each->leads()) check_leader(*each);
  }
}

void OrderChecks::on_sent(const ExploredNode& node, const raft::Message& message) {
  const auto* const request = std::get_if<raft::RequestVote>(&message);
  const auto* const vote = std::get_if<raft::RequestVoteReply>(&message);
  if (vote != nullptr && vote->pre_vote && vote->vote_granted) return;
  const bool is_pre_vote = request != nullptr && request->pre_vote;
  const raft::Term term = is_pre_vote ? request->term.previous() : term_of(message);
  demand(term <= node.observed().durable.current_term, "durable promise", node,
         "sends a term before it is stored");
  const auto acknowledge = [&](raft::LogIndex index, raft::Round round) {
    Contact& contact = contact_of(node, term);
    contact.acknowledged = std::max(contact.acknowledged, index);
    contact.echoed = std::max(contact.echoed, round);
  };
  if (const auto* const appended = std::get_if<raft::AppendEntriesReply>(&message)) {
    acknowledge(appended->success ? appended->match_index : raft::LogIndex(), appended->round);
  } else if (const auto* const staged = std::get_if<raft::InstallSnapshotReply>(&message)) {
    acknowledge(staged->installed ? staged->id.index : raft::LogIndex(), staged->round);
  } else if (std::holds_alternative<raft::TimeoutNow>(message)) {
    terms_[term].is_handed_over = true;
  } else if ((request != nullptr && !is_pre_vote) || (vote != nullptr && vote->vote_granted)) {
    check_vote(node, term);
    check_loyalty(node, term);
  }
}

// A voter that lacks committed entries may be told not to wait, by a candidate that cannot win.
void OrderChecks::check_vote(const ExploredNode& voter, raft::Term term) {
  for (const auto& each : nodes_) {
    const raft::Term led = each->observed().term;
    const auto index = each->core().lease_read_index(*material_.walk_time);
    if (!index || led.next() != term || !voter.log().holds({*index, led})) continue;
    demand(context_.world.now() >= contact_of(voter, led).waits_until, "lease", voter,
           "votes while a lease may rest on it");
  }
}

void OrderChecks::check_loyalty(const ExploredNode& voter, raft::Term term) {
  for (const NodeId id : material_.without_leases) {
    const ExploredNode& leader = *nodes_[id.value - 1];
    const raft::Term led = leader.observed().term;
    if (!leader.leads() || led.next() != term || terms_[led].is_handed_over) continue;
    if (!voter.log().holds({leader.core().commit_index(), led})) continue;
    demand(context_.world.now() >= contact_of(voter, led).loyal_until, "loyalty", voter,
           "votes against a leader that it hears, and that has not refused it");
  }
}

void OrderChecks::check_answer(const ExploredNode& node, const raft::ReadResult& read) {
  const auto asked = probes_.extract({node.observed().node, read.token});
  if (!asked || !read.read_index) return;
  const Probe& probe = asked.mapped();
  demand(*read.read_index >= probe.committed, "stale read", node,
         "confirms a read that misses a committed entry");
  const auto& contacts = terms_[probe.term].contacts;
  DiskSet fresh = node.observed().disk();
  for (std::size_t disk = 0; disk < contacts.size(); ++disk) {
    if (contacts[disk].newest_sent > probe.arrived) fresh |= DiskSet{1} << disk;
  }
  const auto has_heard = [fresh](const VoterSets& each) { return each.have_quorum_in(fresh); };
  demand(std::ranges::any_of(probe.voters, has_heard), "probe claim", node,
         "answers 200, although no quorum has heard it since the probe arrived");
}

// A node without its state has lost the configurations up to the start of its log.
void OrderChecks::check_configurations(const ExploredNode& node) {
  const raft::Raft& core = node.core();
  const auto is_right = [&](const raft::Configuration& used, raft::LogIndex at) {
    return core.needs_snapshot() || used.members.empty() ||
           VoterSets::of(used) == node.log().at(length_at(at)).voters;
  };
  demand(is_right(core.configuration(), core.last_log_index()) &&
             is_right(core.committed_configuration(), core.commit_index()),
         "configuration", node, "uses other voters than its log names");
}

void OrderChecks::check_progress(const ExploredNode& leader) {
  const auto& contacts = terms_[leader.observed().term].contacts;
  for (const auto& [id, member] : leader.core().configuration().members) {
    const raft::Progress* const believed = leader.core().progress_of(id);
    if (believed == nullptr) continue;
    const Contact& real = contacts.at(disk_number(id, member.incarnation));
    demand(believed->match_index() <= real.acknowledged && believed->echoed_round() <= real.echoed,
           "progress", leader, "counts what its follower never said");
  }
}

void OrderChecks::check_leader(const ExploredNode& leader) {
  const Observed& seen = leader.observed();
  const bool is_stale = seen.term < facts_.newest_leader_in(seen.epoch());
  if (const auto index = leader.core().lease_read_index(*material_.walk_time)) {
    demand(!is_stale && *index >= committed_[seen.epoch()], "stale read", leader,
           "would serve a stale read under its lease");
    demand(!terms_[seen.term].is_handed_over, "lease", leader, "keeps its lease after a handover");
  }
  if (!is_stale) return;
  DiskSet loyal = 0;
  for (const auto& each : nodes_) {
    if (each->observed().durable.current_term <= seen.term) loyal |= each->observed().disk();
  }
  demand(!seen.voters.have_quorum_in(loyal), "quorum", leader,
         "was replaced, and still has a quorum");
}

void OrderChecks::check_departure(const ExploredNode& node) {
  const std::optional<NodeId> leader = node.core().leader();
  if (!leader) return;
  demand(nodes_[leader->value - 1]->core().progress_of(node.observed().node) == nullptr,
         "lost state", node, "deletes its state, although its leader counts it as a member");
}

}  // namespace keelson::scenarios
