// NodeWatch: compares what each node believes, and acts on, with what the simulator knows.
//
// A node's jobs, its probes and its answers to orders rest on these beliefs: whether it is ready,
// whether its disk is full, which peers it has, who leads, and which group has a key. A node learns
// of a change only after some time, so each rule waits until the truth has lasted longer than that.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "scenarios/base/faults/disturbances.h"
#include "scenarios/base/scenario.h"
#include "scenarios/node/cluster/cluster.h"

namespace keelson::scenarios {

class ClusterOracles;

// Nodes are named by their numbers, from 1.
class NodeWatch {
 public:
  // The arguments outlive this object.
  NodeWatch(RunContext& context, Cluster& cluster, const ClusterOracles& oracles);

  // A node is held to no bound while these touch it. They outlive the last look.
  void allow_for(const Disturbances& disturbances) { disturbances_ = &disturbances; }
  // One of the node's fibers stalls now. It may hold a lock that the others need.
  void note_stall(std::size_t number) { nodes_[number - 1].stalled = context_.world.now(); }
  void on_starting(std::size_t number, const NodeConfig& config);
  // It draws nothing, and changes no node. Call it every 50 ms.
  void look();

  // Returns the nodes whose silence a leader on this node must have noticed.
  std::set<NodeId> silent_at(std::size_t number) const;
  // True if the node's disk has had little room at some time since then.
  bool has_lacked_room(std::size_t number, sim::TrueTime since) const;
  // Returns the longest time for which any node has been behind the log of one of its groups.
  Duration longest_lag() const { return longest_lag_; }

 private:
  // One node has led the group in one term since then, and no other has believed that it leads.
  struct Reign {
    std::size_t leader = 0;
    raft::Term term;
    sim::TrueTime since;
    raft::LogIndex committed;
    std::uint64_t life = 0;  // It counts the starts of the leader's machine.
  };
  struct Leading {
    raft::Term term;
    raft::Configuration members;
  };
  struct Watched {
    sim::TrueTime young_until;
    // These come from the settings of the present process.
    std::uint64_t reserve_bytes = 0;
    Duration until_silent{};
    Duration until_disconnected{};
    // These are the last times at which the simulator saw each of these.
    sim::TrueTime stalled;
    std::optional<sim::TrueTime> current;
    std::optional<sim::TrueTime> short_of_room;
    sim::TrueTime may_be_right_about_room;
    // The process must have caught up with these reigns before it is ready.
    std::map<GroupId, Reign> owed;
    std::map<GroupId, Leading> leading;  // It is of the last look.
  };

  void follow_reigns();
  void follow_machine(std::size_t number);
  void follow_lag(std::size_t number, Node& node);
  std::set<NodeId> unheard_at(std::size_t number, Duration span) const;
  void check_readiness(std::size_t number, Node& node);
  bool is_cut_off(std::size_t number, Node& node) const;
  std::string find_lack(std::size_t number, Node& node);
  void check_disk(std::size_t number, Node& node);
  void check_peers(std::size_t number, Node& node);
  void check_leaders(std::size_t number, Node& node);
  void check_shard_map(std::size_t number, Node& node);
  void check_proposals(std::size_t number, Node& node);
  void fail(std::size_t number, std::string_view kind, const std::string& what);

  RunContext& context_;
  Cluster& cluster_;
  const ClusterOracles& oracles_;
  const Disturbances* disturbances_ = nullptr;
  sim::TrueTime looked_;
  Duration longest_lag_{};
  std::vector<Watched> nodes_;
  std::map<GroupId, Reign> reigns_;
};

}  // namespace keelson::scenarios
