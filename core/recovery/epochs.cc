// Tested by the scenario lost_majority.
#include "core/recovery/epochs.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "core/recovery/messages.h"

namespace keelson::recovery {

Epochs::Epochs(Env& env, NodeId self, std::set<NodeId> peers, raft::RaftNode& raft,
               raft::MessageSender& sender, kv::Coordinator& coordinator, kv::PeerCaller& calls)
    : env_(env),
      self_(self),
      peers_(std::move(peers)),
      raft_(raft),
      sender_(sender),
      coordinator_(coordinator),
      calls_(calls),
      fibers_(env.scheduler) {}

void Epochs::start(Duration election_timeout) {
  raft::Term newest;
  for (const GroupId group : raft_.groups()) {
    const raft::Term term = raft_.core(group).current_term();
    newest = std::max(newest, term);
    if (raft::epoch_of(term) != raft::Epoch()) epochs_[group] = raft::epoch_of(term);
  }
  if (newest == raft::Term()) return;  // It starts for the first time.
  unheard_ = peers();
  if (unheard_.empty()) return;
  fibers_.spawn("wait for all peers", [this, election_timeout] {
    env_.scheduler.sleep_for(election_timeout);
    if (!unheard_.empty()) allow_early_elections();
  });
}

std::set<NodeId> Epochs::peers() const {
  std::set<NodeId> nodes = peers_;
  for (const GroupId group : raft_.groups()) {
    for (const NodeId member : raft_.core(group).configuration().nodes()) nodes.insert(member);
  }
  nodes.erase(self_);
  return nodes;
}

std::vector<NodeId> Epochs::connected_peers() const {
  std::vector<NodeId> connected;
  for (const NodeId peer : peers()) {
    if (sender_.version_of(peer)) connected.push_back(peer);
  }
  return connected;
}

void Epochs::on_connected(NodeId peer) {
  coordinator_.add_peer(peer);
  peers_.insert(peer);
  for (const auto& [group, epoch] : epochs_) tell(peer, group, epoch);
  if (unheard_.empty()) return raft_.peer_connected(peer);
  // Any answer will do: it arrives after the epochs that the peer has told.
  fibers_.spawn("hear a peer", [this, peer] {
    if (!calls_.call(peer, encode(Request{Ping{}}), Deadline::never())) return;
    if (unheard_.erase(peer) > 0 && unheard_.empty()) allow_early_elections();
  });
}

void Epochs::allow_early_elections() {
  unheard_.clear();
  for (const NodeId peer : connected_peers()) raft_.peer_connected(peer);
}

void Epochs::on_message(GroupId group, const raft::Message& message) {
  const raft::Epoch epoch = raft::epoch_of(raft::term_of(message));
  if (epoch == raft::Epoch()) return;
  enter(group, epoch);
  const auto* const refusal = std::get_if<raft::RequestVoteReply>(&message);
  if (refusal != nullptr && raft_.has_group(group) && raft_.core(group).is_replaced()) {
    raft_.note_removal(group, refusal->removed_by);
  }
}

void Epochs::on_added(GroupId group) {
  const auto known = epochs_.find(group);
  if (known != epochs_.end()) raft_.enter_epoch(group, known->second);
}

void Epochs::enter(GroupId group, raft::Epoch epoch) {
  raft::Epoch& known = epochs_[group];
  if (epoch <= known) return;
  known = epoch;
  env_.log.event("recovery", fmt::format("{} is recovered in epoch {}: earlier replicas are void",
                                         to_string(group), epoch.value));
  if (raft_.has_group(group)) raft_.enter_epoch(group, epoch);
  coordinator_.restart_move();
  for (const NodeId peer : peers()) tell(peer, group, epoch);
}

// A refused vote carries a term, and tells a replica that the group no longer has it as a member.
void Epochs::tell(NodeId peer, GroupId group, raft::Epoch epoch) {
  raft::RequestVoteReply news{.term = raft::first_term_of(epoch)};
  if (raft_.has_group(group)) {
    const raft::Configuration& members = raft_.core(group).committed_configuration();
    if (members.find(peer) == nullptr) news.removed_by = members.index;
  }
  sender_.send(peer, group, news);
}

}  // namespace keelson::recovery
