// Scrub: reads all stored rows in the background, and compares the replicas of each group.
//
// A group's leader walks it in small slices (core/state/state_slices.h). It names the last entry of
// its log, and each member reads the slice as of that entry and replies with a digest. Reading
// checks the checksums of pages and large values. A damaged value is repaired from a peer
// (value_repair.h). If a page is damaged, or a majority of the voters agree on another digest, the
// node's state is replaced (state_replacement.h).
//
// Nothing is written to the log. A member that is starting gives no digest, and is left out.
#pragma once

#include <map>
#include <optional>

#include "core/coordinator/group_client.h"
#include "core/http/metrics.h"
#include "core/node/node_config.h"
#include "core/repair/value_repair.h"
#include "core/runtime/task_group.h"

namespace keelson {

class Scrub {
 public:
  // A node that restarts every day must still scrub, but not while it catches up.
  static constexpr Duration kFirstPassAfter = std::chrono::minutes(10);

  // The references outlive this object.
  Scrub(Env& env, const NodeConfig& config, raft::RaftNode& raft, kv::StateStore& state,
        kv::PeerCaller& peers, api::Metrics& metrics);

  void start();
  void stop() { fiber_.stop(); }

  // Answers a call of another node's Scrub. An empty reply is a refusal. May suspend.
  Bytes serve(NodeId from, BytesView request);

  // Returns what the last pass has left unresolved, with advice, or an empty text.
  std::string problem() const;

 private:
  // Every member tracks this, so that a new leader continues the pass.
  struct Progress {
    Instant due;
    Bytes position = {};
    std::optional<std::uint64_t> last_digest = {};  // It covers this node's last slice.
    std::string problem = {};                       // It lasts until the next pass begins.
  };
  using Digests = std::map<NodeId, kv::SliceDigest>;

  void run();
  std::optional<GroupId> due_group();
  std::uint64_t scrub_slice(GroupId group);
  Digests collect(GroupId group, const raft::Configuration& members, const Bytes& position);
  void compare(GroupId group, const raft::Configuration& members, const Digests& digests);
  std::optional<kv::SliceDigest> read_slice(GroupId group, raft::LogIndex index,
                                            BytesView position);
  void note_damage(GroupId group, const std::string& what);
  Progress& progress_of(GroupId group);
  Deadline deadline() const;

  Env& env_;
  const NodeConfig& config_;
  raft::RaftNode& raft_;
  kv::StateStore& state_;
  kv::PeerCaller& peers_;
  api::Counter& bytes_;
  api::Counter& passes_;
  api::Counter& errors_;
  api::Counter& skipped_;

  const Instant first_pass_;
  std::map<GroupId, Progress> progress_;
  TaskGroup fiber_;
};

}  // namespace keelson
