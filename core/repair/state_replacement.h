// StateReplacement: gives up a state with damaged pages, but only once its replacement is known to
// be readable.
//
//   1. The node hands over the damaged groups, and goes on serving what it can read.
//   2. The leader of each of its groups reads its own replica to the end.
//   3. Each leader gives the node its turn, so that a majority of the voters keeps its state.
//   4. The node sets its state aside and ends, if its disk has room for an empty one. After the
//      restart, the log or snapshots fill that. A node that cannot apply a write or open its state
//      begins with this step.
//   5. The old state is released (core/state/set_aside_state.h) when the new one is complete. If
//      the disk cannot hold both, it is released once step 2 has shown that the new one fits.
//   6. If a recovery has lost rows, the old state may have them. Its files then stay until an
//      operator accepts the loss.
//
// If no replica is readable, all keep what they have, for a recovery (core/recovery/salvage.h).
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "core/coordinator/group_client.h"
#include "core/repair/repair_options.h"
#include "core/runtime/task_group.h"
#include "core/state/state_store.h"

namespace keelson {

class StateReplacement {
 public:
  // The references outlive this object.
  StateReplacement(Env& env, const RepairOptions& options, raft::RaftNode& raft,
                   kv::StateStore& state, kv::GroupClient& client, kv::PeerCaller& peers);

  // `awaits_acceptance` says whether a recovery may have lost rows here that no operator has given
  // up. It may suspend.
  void start(std::function<bool()> awaits_acceptance = [] { return false; });
  void stop() { fibers_.stop(); }
  // Answers a call of another node's StateReplacement. Never suspends.
  Bytes serve(NodeId from, BytesView request);
  // Returns what is wrong with this node's state, or an empty text.
  std::string problem() const;

 private:
  // A peer says this of its replica of one group.
  struct Report {
    bool is_damaged = false;
    bool leads = false;
    bool has_caller = false;  // The caller is a member.
    bool is_checked = false;  // The peer has read all of it since the caller asked for that.
    std::uint64_t bytes = 0;
  };
  struct Check {
    NodeId by;
    Instant at;
    std::uint64_t bytes = 0;
  };

  enum class Wish : std::uint8_t { report, check, turn };

  void run();
  void replace_damaged_state();
  void release_old_state();
  void end_hold_if_accepted();
  bool can_start_again();
  bool new_state_fits_only_alone(const std::vector<GroupId>& missing);
  void hand_over(GroupId group);
  bool are_checked(const std::vector<GroupId>& groups);
  bool take_turns(const std::vector<GroupId>& groups);
  std::optional<Report> ask(NodeId peer, GroupId group, Wish wish);
  bool give_turn(NodeId caller, GroupId group);
  void check_for(NodeId caller, GroupId group);

  Env& env_;
  const RepairOptions options_;
  raft::RaftNode& raft_;
  kv::StateStore& state_;
  kv::GroupClient& client_;
  kv::PeerCaller& peers_;
  std::function<bool()> awaits_acceptance_;
  std::map<GroupId, Check> checked_;  // Peers have done these for this node.
  // This node does these for peers. One without a value is under way.
  std::map<std::pair<NodeId, GroupId>, std::optional<Check>> checks_;
  // These peers may be about to give up their states, until those times.
  std::map<GroupId, std::map<NodeId, Instant>> turns_;
  std::uint64_t free_bytes_max_ = 0;
  bool lacks_room_ = false;  // An empty state did not fit at the last look.
  TaskGroup fibers_;
};

}  // namespace keelson
