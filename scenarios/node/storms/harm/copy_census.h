// CopyCensus: knows which rows and entries still have a good, current copy while disks are damaged.
//
// A majority has stored each committed write. So whoever lags or is down, a write survives if fewer
// machines than a majority have lost it. Only rows of the vault may be damaged on more. For those
// the census looks afterwards, and again and again, whether some other machine is up to date.
// It never counts on a repair, so it never demands too much.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <vector>

#include "scenarios/node/oracles/raft_checks.h"
#include "scenarios/node/storms/harm/disk_spots.h"

namespace keelson::scenarios {

// Machines count from 0.
class CopyCensus {
 public:
  using Losses = std::map<std::size_t, DamageCost>;  // By machine.
  struct Options {
    std::size_t voters = 3;         // Only a recovery leaves a group with fewer.
    bool do_replicas_move = false;  // Otherwise the first `voters` machines have all rows.
    bool harms_states = false;
    bool do_shards_move = false;
  };
  // The machine has stored the entry, which has written the row.
  struct Copy {
    std::size_t machine;
    EntryName entry;
    kv::Row row = {};
  };

  // `logs` outlives this object.
  CopyCensus(Options options, const RaftChecks& logs) : options_(options), logs_(logs) {}

  void on_applied(GroupId group, const raft::Entry& entry);
  // The machine has deleted its state of the group, as a small disk does for a snapshot.
  void on_removed(std::size_t machine, GroupId group);
  const KeysOfValues& large_values() const { return large_values_; }

  // Returns what damage to one machine costs each. A copy of an earlier epoch replaces nothing, so
  // its machine loses the same. The damaged one may begin an epoch of the groups `founded`.
  Losses with_void_copies(std::size_t machine, const DamageCost& cost,
                          const std::set<GroupId>& founded) const;
  // Returns the groups of which the node may be beginning an epoch, since its disk is sealed. A
  // node that is down checks its pages before it begins one, but it may have begun one already.
  std::set<GroupId> may_found(NodeId node, bool is_running) const;
  // Damage to such a node may come after its last read of the page. That costs its peers the same,
  // but only once follow_recoveries() finds that it has begun this very epoch.
  void note_while_sealed(NodeId node, GroupId group, const DamageCost& cost);
  void follow_recoveries();
  // True if nothing but rows of the vault could lose their last copy.
  bool can_afford(const Losses& more) const;
  bool can_afford(std::size_t machine, const DamageCost& cost) const {
    return can_afford(Losses{{machine, cost}});
  }
  void note(std::size_t machine, const DamageCost& cost);

  // True if another machine has lost one of these rows.
  bool is_lost_elsewhere(std::size_t machine, const DamageCost& cost) const;
  bool may_have_forgotten_promises(std::size_t machine) const;
  // True if a machine has lost its vote while a recovered group may have had too few to spare it.
  bool may_have_lost_majority() const { return may_have_lost_majority_; }
  // Returns the rows that may have no good, current copy now.
  std::vector<kv::Row> rows_without_copy() const;
  // True if the other machines have all their states, and a good copy of each damaged entry. Where
  // shards move, they also need one of each row, because a fenced shard waits for the last copy.
  bool has_all_without(std::size_t absent) const;

  // These two name the copies that the demands above rest on. The first takes the most damaged of
  // the rows that have `text` in their keys or values.
  std::optional<Copy> good_copy_of_row_with(BytesView text) const;
  std::vector<Copy> good_copies_of_entries_without(std::size_t absent) const;

 private:
  struct Write {
    Bytes value;
    GroupId group;
    raft::LogStart entry;
    std::set<std::size_t> removed_from = {};  // These machines have deleted their state since.
  };

  struct SealedDamage {
    NodeId node;
    GroupId group;
    raft::Epoch epoch;
    Losses if_founder;
  };

  kv::Row row_of(const Bytes& key) const;
  DamageCost cost_in(GroupId group, std::size_t machine, const DamageCost& cost) const;
  bool is_in_epoch(std::size_t machine, GroupId group) const;
  std::set<std::size_t> holders_of(GroupId group) const;
  bool lacks_row(const DamageCost& cost, const Bytes& key) const;
  std::set<Bytes> rows_at_risk(const Losses& losses) const;
  bool has_current_copy(std::size_t machine, const Bytes& key) const;
  std::optional<Copy> good_copy_without(std::size_t absent, const EntryName& entry) const;
  bool is_majority(std::ptrdiff_t machines) const {
    return 2 * static_cast<std::size_t>(machines) > options_.voters;
  }

  const Options options_;
  const RaftChecks& logs_;
  std::map<GroupId, raft::LogIndex> applied_;
  std::map<GroupId, std::vector<NodeId>> members_;
  std::map<GroupId, raft::LogStart> epoch_starts_;
  std::set<GroupId> regrowing_;  // They have not shown all their voters since their recovery.
  bool may_have_lost_majority_ = false;
  std::map<Bytes, Write> writes_;                             // It has the last value of each key.
  std::map<std::uint64_t, std::map<Bytes, Write>> arriving_;  // By move.
  std::set<std::uint64_t> owned_moves_;
  KeysOfValues large_values_;
  Losses lost_;
  std::vector<SealedDamage> undecided_;
};

}  // namespace keelson::scenarios
