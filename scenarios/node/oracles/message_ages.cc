#include "scenarios/node/oracles/message_ages.h"

#include <algorithm>

#include "core/kv/command.h"

namespace keelson::scenarios {

namespace {

constexpr std::int64_t kMsOfHour = 3'600'000;

}  // namespace

void MessageAges::on_applied(GroupId group, const raft::Entry& entry, sim::TrueTime now) {
  if (entry.kind != raft::EntryKind::command) return;
  const auto stamped = kv::decode_command(entry.data);
  if (!stamped || std::holds_alternative<kv::RaiseCeiling>(stamped->command)) return;
  const kv::Timestamp at = stamped->stamp.at;
  if (at <= latest_stamps_[group]) return;  // Another replica was first.
  latest_stamps_[group] = at;
  hours_ended_[ms_of(at) / kMsOfHour] = now;
}

bool MessageAges::may_have_expired(sim::TrueTime sent, std::int64_t today_ms) const {
  if (may_log_run_ahead_ && !hours_ended_.empty())
    today_ms = std::max(today_ms, hours_ended_.rbegin()->first * kMsOfHour);
  // Random faults put the clock of a node ahead by minutes, which may be in the next hour.
  const std::int64_t last_hour = (today_ms - kDefaultRetentionMs) / kMsOfHour + 1;
  return std::any_of(hours_ended_.begin(), hours_ended_.upper_bound(last_hour),
                     [sent](const auto& hour) { return hour.second >= sent; });
}

}  // namespace keelson::scenarios
