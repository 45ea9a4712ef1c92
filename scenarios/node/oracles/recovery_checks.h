// RecoveryChecks: which keys must exist after groups were recovered. Every key is written once. The
// oracle takes its facts from what clients were told, and from the entries that each machine
// applied.
#pragma once

#include <map>
#include <set>
#include <vector>

#include "core/kv/command.h"
#include "scenarios/base/scenario.h"
#include "scenarios/node/cluster/cluster.h"

namespace keelson::scenarios {

class RecoveryChecks : public ApplyObserver {
 public:
  // `survivors` are the names of the machines that keep their disks and take part in the recovery.
  RecoveryChecks(RunContext& context, std::set<std::string> survivors)
      : context_(context), survivors_(std::move(survivors)) {}

  // The key must exist from now on. `why` completes "it is missing although ...".
  void require(const Bytes& key, const char* why) { required_.emplace(key, why); }
  // The range begins to move. From now on only require() counts for a write that has a key in it.
  void exempt(const kv::KeyRange& range);
  // The keys that the range had before must exist after all: the move cannot have lost them.
  void require_keys_from_before_move() { required_.merge(before_move_); }
  // A survivor's log ends with this entry. It has all that was committed up to there.
  void note_surviving_log(GroupId group, raft::Term term, raft::LogIndex index);
  // Fails the run unless `found` has every required key.
  void check_keys(const std::set<Bytes>& found);

  // True once the machine has a state of the group from after its recovery.
  bool has_new_state(const sim::Machine& machine, GroupId group) const {
    return renewed_.contains({machine.name(), group});
  }
  // True once any machine has applied the switch of a shard.
  bool has_switched() const { return has_switched_; }
  // Counts the commands by which groups have copied, fenced, taken or dropped a shard.
  std::size_t move_steps() const { return move_steps_; }

 private:
  void on_applied(const sim::Machine& machine, GroupId group, const raft::Entry& entry) override;
  void on_installed(const sim::Machine& machine, GroupId group,
                    const raft::StateLabel& label) override;
  void on_state(const sim::Machine& machine, GroupId group, raft::LogIndex index,
                std::uint64_t digest) override;
  void note_survivors_entry(GroupId group, const kv::Command& command);
  void note_surviving(const std::vector<kv::Mutation>& mutations);

  RunContext& context_;
  const std::set<std::string> survivors_;
  std::map<Bytes, const char*> required_;
  std::optional<kv::KeyRange> exempt_;
  std::map<std::pair<GroupId, Bytes>, std::vector<kv::Mutation>> prepared_;  // By transaction.
  std::set<std::pair<std::string, GroupId>> renewed_;
  std::map<std::pair<GroupId, raft::LogIndex>, std::uint64_t> digests_;
  bool has_switched_ = false;
  std::size_t move_steps_ = 0;
  std::map<Bytes, const char*> before_move_;
  std::map<GroupId, std::map<raft::LogIndex, raft::Entry>> applied_;  // By any machine.
};

}  // namespace keelson::scenarios
