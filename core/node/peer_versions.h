// PeerVersions: the protocol version that each peer spoke when it was last connected. A feature
// that all nodes must know stays available while one of them is down.
#pragma once

#include <algorithm>
#include <map>

#include "core/raft/raft_node.h"
#include "core/transport/transport.h"

namespace keelson {

// The first protocol version whose nodes authorize each delivery from a topic or bucket.
constexpr std::uint32_t kVersionOfCheckedDeliveries = 8;

class PeerVersions {
 public:
  // The references outlive this object.
  PeerVersions(const raft::RaftNode& raft, const raft::Transport& transport, NodeId self)
      : raft_(raft), transport_(transport), self_(self) {
    for (const NodeId member : members()) note(member);
    for (const auto& [peer, cluster] : transport.clusters_heard()) note(peer);
  }

  // The node calls this whenever a peer has connected.
  void note(NodeId peer) {
    const auto version = transport_.version_of(peer);
    if (!version) return;
    versions_[peer] = *version;
    lowest_ = UINT32_MAX;
    for (const auto& [id, its] : versions_) lowest_ = std::min(lowest_, its);
  }

  // True if a member is known to be older. Every write asks this, so the usual answer is quick.
  bool is_any_before(std::uint32_t version) const {
    if (lowest_ >= version) return false;
    const std::vector<NodeId> all = members();
    // A node that is not admitted yet does not know the members, so every peer counts.
    return std::ranges::count(all, self_) == 0 || std::ranges::any_of(all, [&](NodeId id) {
             return versions_.contains(id) && versions_.at(id) < version;
           });
  }

  // False if a member is older, or has not been connected since this node started.
  bool all_speak(std::uint32_t version) {
    const auto speaks = [&](const auto& member) {
      const NodeId id = member.first;
      if (id == self_) return true;
      if (!versions_.contains(id)) note(id);  // It may have connected before this object existed.
      return versions_.contains(id) && versions_.at(id) >= version;
    };
    const raft::Configuration& all = raft_.core(GroupId(0)).configuration();
    return std::ranges::all_of(all.members, speaks) && std::ranges::all_of(all.outgoing, speaks);
  }

 private:
  std::vector<NodeId> members() const { return raft_.core(GroupId(0)).configuration().nodes(); }

  const raft::RaftNode& raft_;
  const raft::Transport& transport_;
  const NodeId self_;
  std::map<NodeId, std::uint32_t> versions_;
  std::uint32_t lowest_ = UINT32_MAX;  // It also counts peers that have left.
};

}  // namespace keelson
