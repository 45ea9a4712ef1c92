// Recovery: rebuilds groups that have lost their majority, while the other groups keep serving.
// Any node can run it. It needs no leader, only the nodes that answer.
//
//   1. Plan     Every node reports its replicas (survey.h), and plan.h decides from that alone.
//               Nothing has changed if it finds an obstacle, such as a loss beyond the plan that
//               the operator has read (consent.h).
//   2. Seal     Every node that answered enters a new epoch of the lost groups (core/raft/epoch.h),
//               durably. From then on it never helps the old group. It applies its whole log, since
//               the lost nodes may have committed any entry of it. A replica whose state was set
//               aside saves its readable rows, and merges them with its peers' first (salvage.h).
//   3. Catch up The replica with the best log is the founder. The whole replicas take the entries
//               that they lack from it, so that they become equal to it.
//   4. Refound  The founder and its equals begin the epoch, and are made to agree with the shard
//               map in the same step. Every surviving voter keeps its vote, so the group commits
//               nothing before a majority of those has the state. The others get it by snapshots.
//   5. Repair   The leader of the default group makes the services' rows agree again (repairs.h).
//
// A recovery that fails halfway leaves some groups sealed and down. Running it again finishes them.
//
// Transactions need no step of their own. Once a group has a leader, core/coordinator/resolver.h
// carries out the decisions that survived and rolls back the rest.
//
// No protocol can stop an old majority that runs and reaches no node which knows the new epoch: to
// its members, all others seem to be down. It keeps its writes until the operator chooses a side.
#pragma once

#include <functional>
#include <set>
#include <vector>

#include "core/recovery/arriving_snapshots.h"
#include "core/recovery/epochs.h"
#include "core/recovery/losses.h"
#include "core/recovery/messages.h"
#include "core/recovery/peer_snapshots.h"
#include "core/recovery/plan.h"
#include "core/recovery/repairs.h"
#include "core/recovery/salvage.h"

namespace keelson::recovery {

struct Look;

struct Options {
  NodeId self;
  Incarnation incarnation;
  std::set<NodeId> peers;  // The configured ones.
  Duration election_timeout;
  // A doubtful row gets a lost value if this is true. See Merge::finish().
  std::function<bool(BytesView key)> holds_data = {};
  // These four are answered by core/node/timeline.h. The last may suspend.
  std::function<bool(Incarnation)> is_of_image = [](Incarnation) { return false; };
  std::function<bool()> has_namesake = [] { return false; };
  std::function<void(raft::Epoch)> note_seal = [](raft::Epoch) {};
  std::function<Result<void>(const ResumePoint&, const std::set<raft::Epoch>&)> store_point = {};
  RemainsOf remains_of = {};
  std::uint64_t disk_reserve_bytes = 0;
  std::function<bool()> has_successor = [] { return false; };  // See core/node/timeline.h.
  // It is called before a seal, and may suspend. See core/node/holds.h.
  std::function<void(const ReportRequest&)> take_part = [](const ReportRequest&) {};
  // See core/transport/transport.h.
  std::function<std::map<NodeId, std::string>()> peers_of_other_releases = [] {
    return std::map<NodeId, std::string>();
  };
};

// This is the outcome for one group.
struct Recovered {
  GroupId group;
  NodeId node;                // The founder.
  raft::LogIndex last_index;  // The end of the surviving log, or 0 if the group began empty.
  std::vector<kv::KeyRange> lost = {};  // No replica could read the latest rows in these ranges.
};

class Recovery {
 public:
  // The references outlive this object. `calls` reach serve() on other nodes.
  Recovery(Env& env, Options options, raft::RaftNode& raft, raft::MessageSender& sender,
           kv::StateStore& state, kv::Coordinator& coordinator, kv::PeerCaller& calls);

  Epochs& epochs() { return epochs_; }
  const Clock& clock() const { return env_.clock; }
  Repairs& repairs() { return repairs_; }
  PeerSnapshots& snapshots() { return snapshots_; }
  ArrivingSnapshots& arrivals() { return arrivals_; }
  Losses& losses() { return losses_; }
  void observe_merges(Salvage::Observer observer) { salvage_.set_observer(std::move(observer)); }
  void renew_incarnation(Incarnation incarnation) { options_.incarnation = incarnation; }

  bool is_of_image() const { return options_.is_of_image(options_.incarnation); }

  // Asks all nodes, and waits at most an election timeout for one that hangs.
  // With `examines`, damaged nodes also find out which rows they cannot read.
  Survey survey(Deadline deadline, bool examines = false);

  // Returns the shard map: from the default group, or repaired if that is lost. Errors:
  // unavailable.
  Result<kv::ShardMap> shard_map(const Survey& survey, Deadline deadline);

  // Visits the rows of a range in one node's replica, which may be behind. Errors: unavailable.
  Result<void> visit_rows(const Replica& replica, kv::KeyRange range,
                          const std::function<void(const kv::Row&)>& visit, Deadline deadline);
  // Also visits the rows that the replica's log, or a transaction that is prepared there, may yet
  // write. Those have the version 0.
  Result<void> visit_rows_with_log(const Replica& replica, kv::KeyRange range,
                                   const std::function<void(const kv::Row&)>& visit,
                                   Deadline deadline);

  // Plans the order, and carries the plan out. Errors: the plan's obstacle (nothing has changed),
  // corrupt (an unasked one would lose data) or conflict (the merge would lose more than the order
  // permits), after which the groups may stay sealed, unavailable or timed_out (run it again).
  Result<std::vector<Recovered>> run(const Order& order, Deadline deadline);
  Result<std::vector<Recovered>> recover(const std::set<GroupId>& groups,
                                         const std::set<NodeId>& lost_machines, Deadline deadline) {
    return run({groups, lost_machines}, deadline);
  }
  // Does only what the nodes may do unasked.
  Result<std::vector<Recovered>> resume(const std::set<GroupId>& groups,
                                        const std::set<NodeId>& absent, Deadline deadline) {
    return run({groups, absent, /*is_unasked=*/true}, deadline);
  }
  // Lets readers pass every loss that a node knows of. See Losses::accept().
  Result<std::vector<std::string>> accept_losses(Deadline deadline) {
    return losses_.accept(survey(deadline), deadline);
  }

  // Returns a function that calls a peer's serve(), and waits this long.
  CallPeer caller(Duration patience);

  // Answers a peer's call. Suspends.
  Bytes serve(BytesView request);

 private:
  // These nodes begin the epoch of a group. The first is the founder.
  struct Beginning {
    GroupPlan plan;
    std::vector<NodeId> nodes;
    std::uint64_t digest = 0;  // It is set if there are several.
  };

  // recovery.cc: the node that runs the recovery.
  Result<std::vector<Recovered>> begin_epoch(const Plan& planned, const Order& order,
                                             const Survey& sealed, raft::Epoch epoch,
                                             Deadline deadline);
  Result<Beginning> catch_up(const Survey& sealed, GroupId group, Deadline deadline);
  Result<Reply> refound(const Beginning& beginning, const RefoundRequest& request,
                        Deadline deadline);
  AskNode asker(Deadline deadline);
  Result<void> store_point(const Survey& sealed, const std::set<GroupId>& lost, raft::Epoch epoch,
                           Deadline deadline);
  Result<void> check_founders(const Survey& sealed, const Order& order,
                              const std::vector<Beginning>& beginnings, Deadline deadline);
  Result<Survey> seal_and_merge(const Survey& before, const ReportRequest& request,
                                Deadline deadline);
  Result<void> restart_damaged(const Plan& planned, Deadline deadline);
  Result<Survey> seal(const Survey& before, const ReportRequest& request, Deadline deadline);
  Result<std::map<GroupId, kv::Batch>> remove_mirrors(const Survey& survey, const kv::ShardMap& map,
                                                      const std::set<GroupId>& lost,
                                                      Deadline deadline);
  Result<void> visit_pages(const Replica& replica, RowsRequest request,
                           const std::function<void(const kv::Row&)>& visit, Deadline deadline);
  Result<Reply> call(NodeId node, const Request& request, Deadline deadline);

  // participant.cc: every node.
  Result<Reply> carry_out(const Ping& ping, Deadline deadline);
  Result<Reply> carry_out(const ReportRequest& request, Deadline deadline);
  Result<Reply> carry_out(const RowsRequest& request, Deadline deadline);
  Result<Reply> carry_out(const RefoundRequest& request, Deadline deadline);
  Result<Reply> carry_out(const RestartRequest& request, Deadline deadline);
  Result<Reply> carry_out(const EntryRequest& request, Deadline deadline);
  Result<Reply> carry_out(const DoubtsRequest& request, Deadline deadline);
  Result<Reply> carry_out(const MergeRequest& request, Deadline deadline);
  Result<Reply> carry_out(const ChunkRequest& request, Deadline deadline);
  Result<Reply> carry_out(const TailRequest& request, Deadline deadline);
  Result<Reply> carry_out(const CatchUpRequest& request, Deadline deadline);
  Result<Replica> report_on(GroupId group, const ReportRequest& request, Deadline deadline);
  void add_room(NodeReport& report, const ReportRequest& request);
  Replica describe(GroupId group) const;
  Result<std::vector<kv::KeyRange>> finish_merge(const Look& before, const RefoundRequest& request,
                                                 Deadline deadline);
  Look look_before_step(GroupId group) const;
  Look look_after_step(GroupId group) const;

  Env& env_;
  Options options_;
  raft::RaftNode& raft_;
  kv::StateStore& state_;
  kv::Coordinator& coordinator_;
  kv::PeerCaller& calls_;
  Epochs epochs_;
  bool is_recovering_ = false;
  Repairs repairs_;
  Salvage salvage_{env_, raft_, state_, caller(10 * options_.election_timeout)};
  ArrivingSnapshots arrivals_{raft_};
  PeerSnapshots snapshots_{env_, raft_, state_, 10 * options_.election_timeout};
  Losses losses_{env_, repairs_, state_, coordinator_};
};

}  // namespace keelson::recovery
