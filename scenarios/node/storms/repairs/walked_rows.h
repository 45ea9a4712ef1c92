// WalkedRows: a few rows of one group, which the repair walk writes and reads from inside a node.
// The commands meet on their keys, so what one does often depends on a damaged row.
#pragma once

#include "scenarios/node/storms/repairs/repair_checks.h"

namespace keelson::scenarios {

// The functions that take a node suspend.
class WalkedRows {
 public:
  // Returns the keys in order. A recovery gives a lost value to most, and removes the others.
  static std::vector<Bytes> draw_keys(sim::ChoiceStream& draws, GroupId group);

  // The references outlive this object.
  WalkedRows(RunContext& context, RepairChecks& checks, GroupId group,
             const std::vector<Bytes>& keys, bool repeats_batches)
      : context_(context),
        checks_(checks),
        group_(group),
        keys_(keys),
        repeats_batches_(repeats_batches) {}

  const KeysOfValues& large_values() const { return large_values_; }

  // Writes most of the keys at once.
  void fill(Node& leader, Deadline deadline);
  // Proposes one drawn command, whose outcome may stay unknown.
  void write(Node& leader, Deadline deadline);
  // Checks a read of each key, and a scan. Returns false if the cluster did not answer one.
  bool read(Node& node, Deadline deadline);
  // An operator has accepted all that is lost now. With `is_coarse`, the nodes had no room for a
  // list, so the acceptance may cover every write so far.
  void note_acceptance(bool is_coarse);
  // Checks that readers may pass the lost values exactly if an operator has accepted them.
  void check_acceptance(Node& node, bool was_just_given, Deadline deadline);
  bool has_met_loss() const {
    return !failed_.empty() || !checks_.committed().gaps().ranges.empty();
  }

 private:
  const Bytes& draw_key() { return keys_[draws_.choose(keys_.size())]; }
  Bytes draw_value(const Bytes& key, bool may_be_large);
  kv::Batch draw_batch(bool may_be_large);
  kv::Command draw_step_of_transaction(kv::Timestamp now);
  bool check_get(kv::Store& store, const Bytes& key, Deadline deadline);
  void check_scan(kv::Store& store, Deadline deadline);
  void check_answer(const Bytes& key, const kv::VersionedValue* answer);
  void fail(std::string_view kind, const Bytes& key, std::string_view what);

  RunContext& context_;
  RepairChecks& checks_;
  const GroupId group_;
  const std::vector<Bytes>& keys_;
  const bool repeats_batches_;
  sim::ChoiceStream& draws_ = context_.choices.stream("repairs/rows");
  // These three are probabilities in a million.
  const std::uint32_t transactions_ = sim::pick(draws_, {0U, 0U, 300'000U, 600'000U});
  const std::uint32_t conditions_ = sim::pick(draws_, {0U, 300'000U, 700'000U});
  const std::uint32_t large_ = sim::pick(draws_, {0U, 0U, 100'000U, 400'000U});
  std::size_t number_ = 0;  // It makes values and tokens unique.
  std::vector<kv::Command> sent_;
  std::map<Bytes, kv::Command> ends_;  // A transaction is decided only once.
  KeysOfValues large_values_;
  std::map<Bytes, std::uint64_t> failed_;  // The latest read has met these lost values.
  std::set<std::uint64_t> accepted_;       // It holds versions.
};

}  // namespace keelson::scenarios
