// Tested by tests/core/node/wrong_clock_test.cc and the storm's part wrong_clocks.
#include "core/date/majority_clock.h"

#include <algorithm>
#include <cstdlib>
#include <utility>
#include <vector>

#include "core/raft/quorum.h"

namespace keelson::date {

namespace {

std::int64_t offset_at(Instant instant, std::int64_t date_ms) {
  return date_ms - instant.ns / 1'000'000;
}

bool has_stepped(std::int64_t offset_before, std::int64_t offset) {
  return std::abs(offset - offset_before) > MajorityClock::kToleranceMs / 10;
}

}  // namespace

MajorityClock::MajorityClock(const Clock& machine, NodeId self, Duration lifetime,
                             std::function<Cluster()> cluster)
    : machine_(machine), self_(self), lifetime_(lifetime), cluster_(std::move(cluster)) {}

std::int64_t MajorityClock::wall_ms() const {
  const Instant at = now();
  const std::int64_t own_ms = machine_.wall_ms();
  const std::int64_t own = offset_at(at, own_ms);
  if (!own_when_settled_ || has_stepped(own_when_settled_->offset, own) ||
      at >= own_when_settled_->at + lifetime_ / 4) {
    settle();
  }
  return std::abs(offset_ - own) <= kToleranceMs ? own_ms : own_ms + (offset_ - own);
}

WallBounds MajorityClock::wall_bounds() const {
  const std::int64_t date_ms = wall_ms();
  return {machine_.wall_ms(), date_ms, date_ms, date_ms};
}

void MajorityClock::note_reading(NodeId peer, std::int64_t its_wall_ms) {
  // No clock shows a date that is further from 1970, and differences of such dates may overflow.
  constexpr std::int64_t kMsMax = INT64_MAX / 1'000'000;
  if (share_machine(peer, self_) || its_wall_ms < -kMsMax || its_wall_ms > kMsMax) return;
  const Reading reading{offset_at(now(), its_wall_ms), now()};
  const Reading before = std::exchange(readings_[machine_of(peer)], reading);
  if (!has_majority_agreed_ || has_stepped(before.offset, reading.offset) ||
      reading.at >= before.at + lifetime_) {
    settle();
  }
}

void MajorityClock::settle() const {
  const Instant at = now();
  const std::int64_t own = offset_at(at, machine_.wall_ms());
  const bool is_still_outvoted = own_when_settled_ && std::abs(offset_ - own) > kToleranceMs &&
                                 !has_stepped(own_when_settled_->offset, own);
  own_when_settled_ = Reading{own, at};
  std::vector<std::int64_t> offsets{own};
  std::vector<std::int64_t> old;
  for (const auto& [peer, reading] : readings_) {
    (at < reading.at + lifetime_ ? offsets : old).push_back(reading.offset);
  }
  const Cluster cluster = cluster_();
  // Until a majority has agreed, an old reading is better than none of a voter that should tell.
  const bool lacks_voter = cluster.voters == 0 || offsets.size() < cluster.voters;
  if (!has_majority_agreed_ && lacks_voter) offsets.insert(offsets.end(), old.begin(), old.end());
  std::sort(offsets.begin(), offsets.end());
  const std::size_t majority = raft::majority_of(std::max(cluster.voters, offsets.size()));
  const bool hears_majority = cluster.voters > 0 && offsets.size() >= majority;
  const std::size_t counted = std::min(majority, offsets.size());
  const std::int64_t earliest = offsets[offsets.size() - counted];
  const std::int64_t latest = offsets[counted - 1];
  if (has_majority_agreed_) {
    // A clock does not become right because its peers are lost. Its next step counts again.
    if (cluster.is_survivor && offsets.size() == 1 && is_still_outvoted) return;
    if (hears_majority) offset_ = std::clamp(offset_, earliest, latest);
    return;
  }
  // There is no date to go on from. The earliest deletes nothing too soon, but a peer's slow clock
  // must not overrule one that the log confirms. That may be a third machine's, if this one is
  // fast.
  const std::int64_t stored = offset_at(at, cluster.stored_ms);
  offset_ = earliest;
  for (const std::int64_t offset : offsets) {
    if (offset <= own && std::abs(offset - stored) < std::abs(offset_ - stored)) offset_ = offset;
  }
  offset_ = std::clamp(offset_, earliest, latest);
  has_majority_agreed_ = hears_majority && latest - earliest <= kToleranceMs;
}

}  // namespace keelson::date
