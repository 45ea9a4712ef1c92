// Epochs: spreads the news of recoveries (core/raft/epoch.h) to every node, member or not.
//
// A node tells a peer the epoch of each recovered group before anything else in their session, and
// tells all peers when it hears of a later one. So a node that is connected to one that knows has
// left the old group before it sees a request or an answer from there.
//
// Nodes that restart together elect a leader as soon as they are connected to each other. Two old
// replicas could do that before a third node reaches them. So after a restart Raft hears of no
// connection until every peer has answered a call, or an election timeout has passed.
#pragma once

#include <map>
#include <set>

#include "core/coordinator/coordinator.h"
#include "core/raft/raft_node.h"

namespace keelson::recovery {

class Epochs {
 public:
  // The references outlive this object. `calls` reach Recovery::serve() on other nodes.
  Epochs(Env& env, NodeId self, std::set<NodeId> peers, raft::RaftNode& raft,
         raft::MessageSender& sender, kv::Coordinator& coordinator, kv::PeerCaller& calls);

  // REQUIRES: called before the other functions. It never suspends, and neither do they.
  void start(Duration election_timeout);
  void stop() { fibers_.stop(); }

  // Takes the place of RaftNode::peer_connected().
  void on_connected(NodeId peer);
  // Looks at a message before Raft does.
  void on_message(GroupId group, const raft::Message& message);
  // The node has added a group while it runs.
  void on_added(GroupId group);
  // Leaves the earlier epochs of the group, and tells all peers.
  void enter(GroupId group, raft::Epoch epoch);

  // Returns every other node that this one knows of.
  std::set<NodeId> peers() const;
  std::vector<NodeId> connected_peers() const;
  // Returns the latest epoch of each recovered group.
  const std::map<GroupId, raft::Epoch>& known() const { return epochs_; }

 private:
  void tell(NodeId peer, GroupId group, raft::Epoch epoch);
  void allow_early_elections();

  Env& env_;
  const NodeId self_;
  std::set<NodeId> peers_;  // Has the configured peers, and all that were ever connected.
  raft::RaftNode& raft_;
  raft::MessageSender& sender_;
  kv::Coordinator& coordinator_;
  kv::PeerCaller& calls_;
  // Has only recovered groups, including those that this node has not added yet.
  std::map<GroupId, raft::Epoch> epochs_;
  std::set<NodeId> unheard_;  // These peers have not answered since the restart.
  TaskGroup fibers_;
};

}  // namespace keelson::recovery
