// Founding: how the nodes of a new cluster agree on which data directories it begins with.
//
// A node with a new data directory cannot know whether the cluster is new or whether it has itself
// lost a disk; if it voted, it might contradict what it promised before. So it asks. The node with
// the lowest id convenes: when all peers have answered, twice with the same directories, that none
// of them belongs to a cluster yet, these directories are the founders. It makes that durable
// before it votes, and the others take it from it. A node which hears that its cluster was founded
// with another directory under its name is no member: it waits until a leader admits it as a
// learner (core/raft/raft_node.h).
//
// Peers may be of two clusters that people have called alike, when one of them has a directory that
// does not belong there. Whoever has a new directory therefore hears all of them, or those that
// answer within kPatience, and joins none while they disagree. A cluster that has this directory
// among its founders is the right one.
//
// Why twice: between the first answer of the last peer and the second of the first, no directory
// was replaced and nobody was in a cluster. Whatever was founded before would have been heard of.
//
// A cluster may have grown beyond the peers that a node was started with, and all these peers may
// lose their disks. No wait tells that from a first start. So the permission to bootstrap should be
// lost with the disk: it is the file kBootstrapRequest, which `keelsonctl bootstrap` makes.
//
// The flag --bootstrap is a permission that stays. A node that has it listens for a while, and
// never bootstraps once a member has called. If all members are cut off meanwhile, a second cluster
// begins. It ends when the first of them calls (Node::on_claimed); the older cluster never yields.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "core/base/cluster_identity.h"
#include "core/coordinator/coordinator.h"
#include "core/raft/types.h"
#include "core/runtime/env.h"

namespace keelson {

// The data directories that a cluster was founded with; they give it its identity
// (core/storage/data_directory.h).
using Founders = std::map<NodeId, Incarnation>;

// While a file of this name is in its data directory, a node may bootstrap.
inline constexpr const char* kBootstrapRequest = "BOOTSTRAP";

// How a new data directory hears of members that are not among its configured peers.
struct CallingMembers {
  Duration wait = {};  // How long to listen before a bootstrap.
  // Returns the nodes that have said in a handshake that they belong to a cluster.
  std::function<std::vector<NodeId>()> heard = [] { return std::vector<NodeId>(); };
};

class Founding {
 public:
  // `founders` is empty while this node knows of no cluster. `env`, `peers` outlive this object.
  Founding(Env& env, kv::PeerCaller& peers, NodeId self, Incarnation incarnation,
           Founders founders);

  // Suspends until the founders are known; asks `others` again and again, and tells the log every
  // few seconds for whom it waits. A node that `may_convene` founds the cluster if nobody has,
  // and so does one for which `is_requested` returns true; that call may suspend.
  // Nothing when the node is asked to stop meanwhile. REQUIRES: the caller makes the result durable
  // before it lets the node act on it.
  std::optional<Founders> agree(const std::vector<NodeId>& others, bool may_convene,
                                const CallingMembers& callers = {},
                                const std::function<bool()>& is_requested = {});

  // The members that told agree() of the cluster. Empty if this node has bootstrapped it.
  const std::vector<NodeId>& informants() const { return informants_; }

  // The result is durable: others may take it from here.
  void set_founders(Founders founders) { founders_ = std::move(founders); }
  const Founders& founders() const { return founders_; }

  // What a peer's Founding asks of this one, and the answer: incarnation:u64 count:u32 (node:u64
  // incarnation:u64)*.
  Bytes answer() const;

 private:
  struct Answer {
    Incarnation incarnation;
    Founders founders;
  };

  // What asking everybody once has given.
  struct Round {
    Founders present;  // Who answered, with the directory it speaks for, and is in no cluster.
    // Nodes that belong to a cluster already, each with the founders of its cluster.
    std::map<NodeId, Founders> known;

    bool is_of_two_clusters() const;
  };

  // How long a new directory waits for peers that are silent, although another has a cluster.
  static constexpr Duration kPatience = std::chrono::seconds(1);

  std::optional<Answer> ask(NodeId peer);
  Round ask_all(const std::vector<NodeId>& others);
  // The cluster to join, if what the peers say leaves no doubt; empty otherwise.
  Founders choose(const Round& round, bool is_complete) const;
  Founders accept(Founders founders, const Round& round);
  bool is_founder(const Founders& founders) const;
  std::string waiting_for(const std::vector<NodeId>& others, const Round& round,
                          bool may_convene) const;

  Env& env_;
  kv::PeerCaller& peers_;
  const NodeId self_;
  const Incarnation incarnation_;
  Founders founders_;
  std::vector<NodeId> informants_;
};

}  // namespace keelson
