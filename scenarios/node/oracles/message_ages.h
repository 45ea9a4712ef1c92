// MessageAges: says which messages a queue may have deleted, in a run in which days pass.
//
// A message's age counts from the stamp of its entry. That stamp can be of an earlier day than the
// send, because a leader may not have heard yet that the other clocks have leapt.
#pragma once

#include <cstdint>
#include <map>

#include "core/kv/hlc.h"
#include "core/raft/types.h"
#include "sim/true_time.h"

namespace keelson::scenarios {

// A queue keeps a message for four days by default.
inline constexpr std::int64_t kDefaultRetentionMs = 4LL * 24 * 3600 * 1000;

class MessageAges {
 public:
  // Nodes before 0.9.0 cannot outvote a fast clock, which then takes the log's time with it.
  explicit MessageAges(bool may_log_run_ahead) : may_log_run_ahead_(may_log_run_ahead) {}

  void on_applied(GroupId group, const raft::Entry& entry, sim::TrueTime now);

  // The message's send began at `sent`. `today_ms` comes from the wall clock of a client.
  bool may_have_expired(sim::TrueTime sent, std::int64_t today_ms) const;

 private:
  const bool may_log_run_ahead_;
  std::map<GroupId, kv::Timestamp> latest_stamps_;
  // It says for each hour when the last entry with a stamp of that hour was first applied.
  std::map<std::int64_t, sim::TrueTime> hours_ended_;
};

}  // namespace keelson::scenarios
