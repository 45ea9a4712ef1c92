// MessageAges: says which messages a queue may have deleted, in a run in which days pass.
//
// A message's age counts from the true date of its send, whatever the node has stamped it with.
#pragma once

#include <cstdint>
#include <map>

#include "core/raft/types.h"
#include "sim/world.h"

namespace keelson::scenarios {

// A queue keeps a message for four days by default.
inline constexpr std::int64_t kDefaultRetentionMs = 4LL * 24 * 3600 * 1000;

// Returns the date that most machines have, apart from minutes. Clients count, too.
std::int64_t true_date_ms(const sim::World& world);

class MessageAges {
 public:
  // Nodes before 0.9.0 cannot outvote a fast clock, which then takes the log's time with it.
  explicit MessageAges(bool may_log_run_ahead) : may_log_run_ahead_(may_log_run_ahead) {}

  void on_applied(const raft::Entry& entry, const sim::World& world);

  // The message's send began at `sent`. `today_ms` comes from the wall clock of a client.
  bool may_have_expired(sim::TrueTime sent, std::int64_t today_ms) const;

 private:
  const bool may_log_run_ahead_;
  std::int64_t latest_stamp_ms_ = 0;
  // It says for each true date when an entry was first applied at it. It only has leaps.
  std::map<sim::TrueTime, std::int64_t> dates_ms_;
};

}  // namespace keelson::scenarios
