// A node as the admin listener sees it, and what that may do to it.
#pragma once

#include "admin/backup/backup_parts.h"
#include "admin/cluster/cluster_control.h"
#include "admin/cluster/cluster_view.h"
#include "core/node/node.h"
#include "core/node/siblings.h"

namespace keelson::admin {

class NodeControl : public ClusterView, public ClusterControl {
 public:
  // Both outlive this object. `disk_size` gives the size of the node's disk in bytes, where there
  // is one to tell.
  NodeControl(Env& env, Node& node,
              std::function<std::optional<std::uint64_t>()> disk_size = nullptr)
      : env_(env), node_(node), disk_size_(std::move(disk_size)) {}

  // Lets backups read groups from other nodes. `parts` outlives every request.
  void gather_by(BackupParts& parts) { parts_ = &parts; }
  std::optional<Bytes> serve_backup_part(BytesView request) {
    return parts_ == nullptr ? std::nullopt : parts_->serve(request);
  }

  ClusterStatus status() const override;
  ShardsStatus shards() const override;
  NodeStatus node_status() const override;

  Result<raft::LogIndex> change_configuration(GroupId group,
                                              const raft::ConfigurationChange& change,
                                              raft::LogIndex expected_index,
                                              Deadline deadline) override;
  Result<NodeId> transfer_leadership(GroupId group, std::optional<NodeId> target,
                                     Deadline deadline) override {
    return node_.raft().transfer_leadership(group, target, deadline);
  }
  Result<void> change_shards(const kv::ShardChange& change, std::uint64_t version,
                             Deadline deadline) override {
    return node_.coordinator().shard_directory().change(change, version, deadline);
  }
  Result<raft::LogIndex> confirm_leadership(GroupId group, Deadline deadline) override {
    return node_.raft().confirm_leadership(group, deadline);
  }
  kv::LeaderView& leaders() override { return node_.coordinator().client(); }
  void wait_for_leader_change(GroupId group, Deadline deadline) override {
    (void)node_.raft().wait_for_leader_change(group, deadline);
  }
  Result<void> wait_until_applied(GroupId group, raft::LogIndex index, Deadline deadline) override {
    return node_.raft().wait_until_applied(group, index, deadline);
  }
  Result<kv::Timestamp> choose_backup_time(Deadline deadline) override;
  Result<std::unique_ptr<api::BodySource>> open_backup(kv::Timestamp at) override;
  Result<std::unique_ptr<api::BodySource>> gather_backup(kv::Timestamp at,
                                                         Deadline deadline) override;
  Result<std::unique_ptr<api::BodySource>> backup_without_lost_groups(bool may_be_partial,
                                                                      Deadline deadline) override;
  Result<void> compact_logs() override { return node_.raft().compact_now(); }
  std::optional<GroupId> group_that_needs_this_node() const override {
    return node_.siblings().group_that_needs_this_machine();
  }
  void request_stop() override { env_.stop_requested.set(); }
  Result<Bytes> call(NodeId to, BytesView request, Deadline deadline) override {
    return node_.call_admin(to, request, deadline);
  }

 private:
  Result<void> settle_until(kv::Timestamp at, Deadline deadline);
  std::unique_ptr<api::BodySource> backup_of(std::unique_ptr<kv::StateMoment> moment,
                                             kv::Timestamp at);
  GroupStatus describe(GroupId group) const;
  void describe_from_outside(GroupStatus& status) const;
  // Errors: invalid_argument.
  Result<void> check_address_is_free(GroupId group, const raft::AddLearner& learner) const;
  std::string address_of(NodeId id, const raft::Member& member) const;
  std::map<std::string, std::string> listeners() const;

  Env& env_;
  Node& node_;
  BackupParts* parts_ = nullptr;
  const std::function<std::optional<std::uint64_t>()> disk_size_;
};

}  // namespace keelson::admin
