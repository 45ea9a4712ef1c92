// PeerVersions: the lowest protocol version of the cluster's members. A feature that all nodes must
// know stays available while one of them is down. 0.12.0 refuses settings while it knows none.
//
// The version falls as soon as an older member connects, and rises only when this node has seen all
// members since its start. ClusterShape stores it, and compares it with the peers.
#pragma once

#include <algorithm>
#include <map>

#include "core/raft/protocol_version.h"
#include "core/raft/raft_node.h"
#include "core/transport/transport.h"

namespace keelson {

class PeerVersions {
 public:
  // The references outlive this object.
  PeerVersions(const raft::RaftNode& raft, const raft::Transport& transport, NodeId self)
      : raft_(raft), transport_(transport), self_(self) {
    for (const NodeId member : raft.core(GroupId(0)).configuration().nodes()) note(member);
    for (const auto& [peer, cluster] : transport.clusters_heard()) note(peer);
  }

  // The node calls this whenever a peer has connected.
  void note(NodeId peer) {
    if (const auto version = transport_.version_of(peer)) versions_[peer] = *version;
  }
  // Takes the lowest version that an earlier run or a peer has known. 0 means that it knew none.
  void recall(std::uint32_t version) {
    if (version == 0 || (lowest_ != 0 && version >= lowest_)) return;
    lowest_ = version;
    // An absent member may have gone back since this node saw it.
    for (auto& [peer, its] : versions_)
      its = transport_.version_of(peer).value_or(std::min(its, version));
  }

  // No node with a lower version than kProtocolVersionMin gets a session, whatever was recalled.
  std::uint32_t lowest() {
    const raft::Configuration& all = raft_.core(GroupId(0)).configuration();
    std::uint32_t least = raft::kProtocolVersionMax;
    const auto count = [&](const auto& node) {
      if (node.first == self_) return;
      const auto seen = versions_.find(node.first);
      least = std::min(least, seen == versions_.end() ? lowest_ : seen->second);
    };
    std::ranges::for_each(all.members, count);
    std::ranges::for_each(all.outgoing, count);
    // A node that is not admitted yet does not know the members, so every peer counts.
    if (!all.members.contains(self_)) std::ranges::for_each(versions_, count);
    // An operator may have removed a node from g0 first.
    for (const auto& [peer, its] : versions_) {
      if (its < least && is_in_any_group(peer)) least = its;
    }
    return lowest_ = std::max(least, raft::kProtocolVersionMin);
  }

 private:
  bool is_in_any_group(NodeId peer) const {
    return std::ranges::any_of(raft_.groups(), [&](GroupId group) {
      const raft::Configuration& its = raft_.core(group).configuration();
      return its.find(self_) != nullptr && its.find(peer) != nullptr;
    });
  }

  const raft::RaftNode& raft_;
  const raft::Transport& transport_;
  const NodeId self_;
  std::map<NodeId, std::uint32_t> versions_;
  std::uint32_t lowest_ = 0;  // It stands for the members that this run has not seen.
};

}  // namespace keelson
