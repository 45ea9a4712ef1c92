// Coordinator: the cluster as one store, from the point of view of one node. It looks up which
// group has a key, and asks that group's leader (group_client.h). When the group has given the key
// away meanwhile, it looks again. Keys of several groups in one call are one moment all the same:
// cross_group.cc.
//
//   Coordinator -> GroupClient -> GroupLeader, here or one hop away -> RaftNode, StateStore
//        |             ^  ^             |
//        |             |  Resolver <----+   locks of transactions
//        +-> ShardDirectory <- ShardMover
#pragma once

#include <map>
#include <optional>
#include <vector>

#include "core/coordinator/coordinator_options.h"
#include "core/coordinator/group_client.h"
#include "core/coordinator/group_commit.h"
#include "core/coordinator/group_leader.h"
#include "core/coordinator/mirrors.h"
#include "core/coordinator/rare_rows.h"
#include "core/coordinator/resolver.h"
#include "core/coordinator/shard_directory.h"
#include "core/coordinator/shard_mover.h"
#include "core/coordinator/timestamps.h"
#include "core/date/doubts.h"
#include "core/kv/store.h"
#include "core/raft/raft_node.h"
#include "core/runtime/env.h"
#include "core/runtime/task_group.h"
#include "core/state/state_store.h"

namespace keelson::kv {

class Coordinator : public Store, public Leadership {
 public:
  // The references outlive this object; `state` is what `raft` applies to.
  Coordinator(Env& env, CoordinatorOptions options, raft::RaftNode& raft, PeerCaller& peers,
              StateStore& state);

  // Begins and ends what goes on by itself: the ceiling, and looking after transactions and shards.
  void start();
  void stop();
  // Begins the move of a shard anew, because a recovered group may have lost what it was sent.
  void restart_move() {
    shard_mover_.stop();
    shard_mover_.start();
  }

  // --- Store ---
  Result<BatchOutcome> execute(Batch batch, Deadline deadline) override;
  Result<std::vector<std::optional<VersionedValue>>> get(std::vector<Bytes> keys,
                                                         Deadline deadline) override;
  Result<ScanReply> scan(ScanRequest request, Deadline deadline) override;
  Timestamp now() override;
  void set_write_listener(WriteListener* listener) override { state_.set_write_listener(listener); }
  bool hears_of(BytesView key) const override;

  // --- Leadership of the default group ---
  bool is_leader() const override;
  Result<void> verify_leader(Deadline deadline) override;
  std::optional<NodeId> leader_hint() const override;
  raft::Term term() const override;
  bool is_draining() const override { return draining_; }
  bool is_ready() const override;
  // From now on probes are red, and verifications that are under way fail. Requests go on.
  void begin_drain();

  // --- the parts, for those who know groups ---
  GroupClient& client() { return client_; }
  const GroupClient& client() const { return client_; }
  // The search for a leader asks this peer, too. A node that has lost its state may have no
  // configuration that names it.
  void add_peer(NodeId peer);
  ShardDirectory& shard_directory() { return shards_; }
  const Resolver& resolver() const { return resolver_; }
  const ShardMover& shard_mover() const { return shard_mover_; }
  // As this node knows them; valid until the caller suspends.
  const ShardMap& shards() const { return shards_.map(); }
  GroupId group_of(BytesView key) const;
  GroupId default_group() const { return options_.default_group(); }
  Scheduler& scheduler() { return env_.scheduler; }

  // --- for Transaction ---
  Bytes new_identifier() { return env_.random.identifier(); }
  GroupCommit begin_commit(Bytes id);

 private:
  friend class Mirrors;

  // Does not look for mirrors that the batch must remove.
  Result<BatchOutcome> execute_as_it_is(Batch batch, Deadline deadline);
  // `work` is a Batch. It keeps all but the mutations of a refused batch.
  Result<BatchOutcome> route(Work& work, Deadline deadline);
  template <typename T, typename WorkOnce>
  Result<T> while_shards_move(Deadline deadline, const WorkOnce& work_once);
  bool is_leader_of(GroupId group) const;
  Result<void> verify_leader_of(GroupId group, Deadline deadline);
  void renew_loop();
  Result<date::Doubts::Row> own_row_of_doubts();
  void ask_other_groups(Deadline deadline);

  // retried_calls.cc
  Result<BatchOutcome> execute_call(Batch batch, Deadline deadline);
  Result<BatchOutcome> note_first_attempt(const Batch& batch, BatchOutcome outcome,
                                          Deadline deadline);

  // cross_group.cc
  std::optional<GroupId> only_group_of(const Batch& batch) const;
  std::optional<GroupId> only_group_of(const std::vector<Bytes>& keys) const;
  Result<std::map<GroupId, Timestamp>> begin_across(const std::vector<GroupId>& groups,
                                                    Timestamp& at, Deadline deadline);
  Result<ScanReply> scan_all(const ScanRequest& request, Deadline deadline);
  Result<BatchOutcome> execute_across(const Batch& batch, Deadline deadline,
                                      std::optional<GroupId> home = {});
  Result<BatchOutcome> execute_across_once(const Batch& batch, Deadline deadline);
  Result<std::vector<std::optional<VersionedValue>>> get_across(const std::vector<Bytes>& keys,
                                                                Deadline deadline);

  Env& env_;
  CoordinatorOptions options_;
  raft::RaftNode& raft_;
  StateStore& state_;
  GroupClient client_;
  Timestamps timestamps_;
  Resolver resolver_;
  GroupLeader leader_;
  ShardDirectory shards_;
  ShardMover shard_mover_;
  Mirrors mirrors_;
  date::Doubts doubts_;
  RareRows row_of_doubts_;
  bool draining_ = false;
  TaskGroup fibers_;
};

}  // namespace keelson::kv
