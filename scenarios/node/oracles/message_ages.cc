#include "scenarios/node/oracles/message_ages.h"

#include <algorithm>
#include <iterator>
#include <vector>

#include "sim/machine.h"

namespace keelson::scenarios {

namespace {

constexpr std::int64_t kMsOfHour = 3'600'000;

// Returns the date that most machines have, apart from minutes. Clients count, too.
std::int64_t true_date_ms(const sim::World& world) {
  std::vector<std::int64_t> dates;
  for (const auto& machine : world.machines()) dates.push_back(machine->clock().wall_ms());
  std::ranges::sort(dates);
  return dates[dates.size() / 2];
}

}  // namespace

void MessageAges::note_date(const sim::World& world) {
  const std::int64_t date_ms = true_date_ms(world);
  if (dates_ms_.empty() || date_ms > dates_ms_.rbegin()->second + kMsOfHour)
    dates_ms_[world.now()] = date_ms;
}

bool MessageAges::may_have_expired(sim::TrueTime sent, std::int64_t today_ms) const {
  if (dates_ms_.empty()) return false;
  const auto later = dates_ms_.upper_bound(sent);
  const std::int64_t sent_ms = (later == dates_ms_.begin() ? later : std::prev(later))->second;
  // Random faults move every clock by minutes.
  return sent_ms + kDefaultRetentionMs <= today_ms + kMsOfHour;
}

}  // namespace keelson::scenarios
