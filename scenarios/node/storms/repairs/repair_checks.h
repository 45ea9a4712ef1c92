// RepairChecks: checks each decision of a repair in one group, at the moment when a node makes it.
//
//   the node decides            it is wrong if
//   that a row is good          an undamaged replica has another row after the same entry. That
//                               covers salvaged rows, replayed writes, and those from a donor
//   to doubt a row              no damage has reached it
//   that a row is lost          a replica or a log still shows it, or no operator has agreed
//   to go on from one replica   a survivor has more committed entries, or a member was left out
//
// Nodes are named by their numbers, from 1.
#pragma once

#include <map>
#include <optional>
#include <vector>

#include "core/recovery/merge.h"
#include "scenarios/base/scenario.h"
#include "scenarios/node/cluster/cluster.h"
#include "scenarios/node/storms/harm/disk_spots.h"
#include "scenarios/node/storms/repairs/true_states.h"

namespace keelson::scenarios {

class RepairChecks : public ApplyObserver {
 public:
  // The census has this for each machine.
  struct Holder {
    DamageCost damage;
    raft::LogStart stored = {};  // Its durable log ended here when the damage struck.
    bool is_absent = false;      // It has not run since then.
    bool is_given_up = false;    // An operator has named it as lost, or has replaced its disk.

    bool may_lack_any_row() const { return is_given_up || damage.has(DamageCost::kState); }
  };

  // It checks the rows of `keys`, and those of transactions. The references outlive this object.
  RepairChecks(RunContext& context, const NodeConfig& config, GroupId group,
               const std::vector<Bytes>& keys)
      : context_(context), cluster_(context.world, config, this), group_(group), keys_(keys) {}

  Cluster& cluster() { return cluster_; }
  // The keys are those of a table without a record. This row tells the repair to keep them.
  Bytes mark() const { return keys_.front().substr(0, 12) + 'm'; }
  Holder& holder(std::size_t node) { return holders_[node]; }
  // Only a recovery that an operator has ordered may lose something.
  void set_consent(bool is_given) { has_consent_ = is_given; }
  // Call it before a node is stopped, because no other node may have its last entries.
  void learn_logs();

  // Returns the state after the last committed entry. It stays at its address.
  const TrueState& committed() { return states_.at(committed_.back()); }
  // committed() stays as it is from now on, because the rows are about to leave the group.
  void freeze() { is_frozen_ = true; }
  // True if no repair of the services has ended since the latest recovery.
  bool is_pass_due() const { return is_pass_due_; }
  // True once a recovery has left rows that this class cannot know. The run must end then.
  bool has_lost_track() const { return has_lost_track_; }
  // True if the key has a large value, and every copy of that is damaged.
  bool may_lose_value(const Bytes& key);
  // Says why the row must be readable, for the report of a failure.
  std::string name_good_copy(const Bytes& key);
  // Checks the rows of a replica that calls itself whole. Suspends.
  void check_replica(std::size_t node);

 private:
  using Rows = kv::MapRows::Map;
  // A replica has vouched for all other rows of this state.
  struct Copy {
    std::size_t node;
    raft::LogStart at;
    recovery::Doubts doubts;
  };

  void on_started(const sim::Machine& machine) override;
  void on_applied(const sim::Machine& machine, GroupId group, const raft::Entry& entry) override;
  void on_installed(const sim::Machine& machine, GroupId group,
                    const raft::StateLabel& label) override;
  void on_state(const sim::Machine&, GroupId, raft::LogIndex, std::uint64_t) override {}
  void move_to(std::size_t node, const raft::LogStart& at);
  void begin_epoch(std::size_t founder, raft::Epoch epoch);
  void check_history(std::size_t founder);

  void on_merged(std::size_t node, const recovery::Merge& merge);
  std::optional<Rows> read_rows(const Copy& copy);
  std::optional<TrueState> check_good_rows(const Copy& copy, const Rows& rows);
  std::optional<Bytes> find_wrong_row(const Copy& copy, const Rows& rows,
                                      const TrueState& truth) const;
  void check_doubts(const Copy& copy, const TrueState& truth);
  void check_loss(const Copy& last, const Bytes& key, const TrueState& truth);
  bool can_follow_log_to(const Copy& copy, const raft::LogStart& entry);
  TrueState check_remains(const Copy& last, Rows rows, const TrueState& truth);

  const raft::Raft& core_of(std::size_t node) { return cluster_.node(node)->raft().core(group_); }
  raft::LogStart label_of(std::size_t node);
  bool is_checked(const Bytes& key) const;
  std::optional<std::size_t> undamaged_holder_of(const Bytes& key);
  std::string name_copy(std::size_t node, const raft::LogStart& at, const Bytes& key);
  std::string files_with_entry(std::size_t node, const raft::LogStart& entry);
  void fail(std::string_view kind, const Copy& copy, const Bytes& key, std::string_view what);

  RunContext& context_;
  Cluster cluster_;
  const GroupId group_;
  const std::vector<Bytes>& keys_;
  TrueStates states_;
  std::vector<raft::LogStart> committed_{1};  // These are the entries of the latest epoch.
  std::map<std::size_t, Holder> holders_;
  std::map<std::size_t, raft::LogStart> positions_;
  std::map<std::size_t, TrueState> merged_;  // A node would begin the next epoch with this.
  std::vector<Copy> copies_;                 // These are from the recovery that is under way.
  std::set<std::pair<Bytes, std::uint64_t>> lost_values_;
  bool has_consent_ = false;
  bool is_frozen_ = false;
  bool is_pass_due_ = false;
  bool has_lost_track_ = false;
};

}  // namespace keelson::scenarios
