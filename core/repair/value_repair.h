// ValueRepair: gets good copies of damaged large values from peers, and gives them to peers.
//
// A read repairs what it meets by itself (core/state/state_damage.h). A fiber of this class repairs
// what the scrub finds, and tries the rest again until a copy turns up or the row goes. A value is
// seldom lost alone, so the fiber then reads its whole group, and the log names every lost value.
//
// The file DAMAGE lists the damage that is not repaired, so that a start looks there first. It is
// only a hint: without it, reads and the scrub find the damage again.
#pragma once

#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "core/coordinator/group_client.h"
#include "core/http/metrics.h"
#include "core/repair/repair_options.h"
#include "core/runtime/task_group.h"
#include "core/state/state_damage.h"
#include "core/storage/wal.h"

namespace keelson {

// Tells an operator what to do about a disk's error that is no damage.
std::string advice_on_unreadable(const std::string& error);

class ValueRepair : private kv::ValueSource {
 public:
  // The references outlive this object.
  ValueRepair(Env& env, const RepairOptions& options, raft::RaftNode& raft, kv::StateStore& state,
              storage::Wal& wal, kv::PeerCaller& peers);
  ~ValueRepair() override;
  ValueRepair(const ValueRepair&) = delete;
  ValueRepair& operator=(const ValueRepair&) = delete;

  void start();
  // False until the lost values that the node knew of before its start are found again.
  bool has_recalled_damage() const { return has_recalled_damage_; }
  void stop() { fiber_.stop(); }
  // `name` returns what people call the row of a key. It may suspend.
  void name_keys_by(std::function<std::string(BytesView key)> name) { name_ = std::move(name); }

  // Answers a call of another node's ValueRepair. May suspend.
  Bytes serve(BytesView request);

  // Returns advice on a file of values that cannot be used now, or an empty text.
  std::string problem() const;
  // Returns the names of the damaged values of which no good copy was found, in order.
  std::vector<std::string> unrepaired() const;
  void refresh(api::Metrics& metrics) const;

 private:
  Result<Bytes> fetch(GroupId group, const kv::DamagedValue& value) override;
  std::string name_of(BytesView key) override;
  void run();
  void pause_now_and_then();
  void wait_for_recoveries();
  std::set<GroupId> name_unrepaired(const std::set<Bytes>& tried);
  void find_all_lost(GroupId group);
  void recall_damage();
  void store_damage();

  Env& env_;
  const RepairOptions options_;
  raft::RaftNode& raft_;
  kv::StateStore& state_;
  storage::Wal& wal_;
  kv::PeerCaller& peers_;
  std::function<std::string(BytesView key)> name_;
  std::map<Bytes, std::string> unrepaired_;  // It has the name of each key.
  // The file has these. An empty key stands for the pages of a group.
  std::set<std::pair<GroupId, Bytes>> stored_;
  std::uint64_t bytes_fetched_ = 0;
  std::uint64_t steps_ = 0;
  bool has_recalled_damage_ = false;
  TaskGroup fiber_;
};

}  // namespace keelson
