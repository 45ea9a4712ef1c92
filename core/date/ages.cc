// Tested by tests/core/date/ages_test.cc.
#include "core/date/ages.h"

#include <algorithm>
#include <array>
#include <tuple>
#include <utility>

#include "core/base/packed.h"
#include "core/kv/spread.h"

namespace keelson::date {

namespace {

using PackedDoubts =
    std::vector<std::tuple<std::int64_t, std::int64_t, std::int64_t, std::int64_t>>;

bool is_date(std::int64_t ms) {
  return ms >= -WallBounds::kUnbounded / 2 && ms <= WallBounds::kUnbounded;
}

}  // namespace

Bytes doubts_key() {
  return kv::spread("date") + Bytes("date/doubts");
}

Bytes encode(const std::vector<Doubt>& doubts) {
  PackedDoubts all;
  all.reserve(doubts.size());
  for (const Doubt& each : doubts)
    all.emplace_back(each.from_ms, each.dates_from_ms, each.seen_ms, each.end_ms);
  return packed(all);
}

std::vector<Doubt> doubts_in(const std::optional<kv::VersionedValue>& row) {
  if (!row) return {};
  PackedDoubts all;
  bool is_whole = unpack(row->value, all);
  std::vector<Doubt> doubts;
  for (const auto& [from_ms, dates_from_ms, seen_ms, end_ms] : all) {
    doubts.push_back({from_ms, dates_from_ms, seen_ms, end_ms});
    is_whole = is_whole &&
               std::ranges::all_of(std::array{from_ms, dates_from_ms, seen_ms, end_ms}, is_date);
  }
  if (is_whole) return doubts;
  return {{0, 0, kv::ms_of(kv::Timestamp(row->version)), WallBounds::kUnbounded}};
}

Ages::Ages(std::int64_t now_ms, std::vector<Doubt> doubts)
    : now_ms_(now_ms), read_ms_(now_ms), doubts_(std::move(doubts)) {}

std::int64_t Ages::since_stamp(std::int64_t stamp_ms) const {
  return since(stamp_ms, &Doubt::from_ms);
}

std::int64_t Ages::since_date(std::int64_t date_ms) const {
  return since(date_ms, &Doubt::dates_from_ms);
}

std::int64_t Ages::since(std::int64_t written_ms, std::int64_t Doubt::*from) const {
  const auto lived_between = [&](std::int64_t begin_ms, std::int64_t end_ms) {
    return std::max<std::int64_t>(0, std::min(end_ms, now_ms_) - std::max(begin_ms, written_ms));
  };
  std::int64_t skipped_ms = 0;
  std::int64_t running_ms = 0;
  for (const Doubt& doubt : doubts_) {
    if (written_ms >= doubt.*from)
      skipped_ms = std::max(skipped_ms, lived_between(doubt.seen_ms, doubt.end_ms));
    running_ms += lived_between(doubt.from_ms, doubt.seen_ms);
  }
  if (skipped_ms == 0) return written_ms;
  // A doubt without an end would stop the age for ever, but later doubts show time that has passed.
  return std::clamp(now_ms_ - running_ms, written_ms, written_ms + skipped_ms);
}

kv::Timestamp Ages::horizon(Duration age) const {
  const std::int64_t latest_ms = now_ms_ - age / std::chrono::milliseconds(1);
  std::int64_t old_ms = 0;
  std::int64_t young_ms = latest_ms + 1;
  // A later stamp never counts its age from an earlier time.
  while (old_ms + 1 < young_ms) {
    const std::int64_t middle_ms = old_ms + (young_ms - old_ms) / 2;
    (since_stamp(middle_ms) <= latest_ms ? old_ms : young_ms) = middle_ms;
  }
  return kv::timestamp_of(old_ms);
}

Ages Ages::guess_at(std::int64_t now_ms) const {
  if (now_ms >= read_ms_ + Doubt::kCoversMs) return Ages(now_ms);
  Ages later = *this;
  later.now_ms_ = now_ms;
  return later;
}

}  // namespace keelson::date
