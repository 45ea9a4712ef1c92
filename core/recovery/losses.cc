// Tested by tests/core/node/damage_test.cc and damage_merge_test.cc.
#include "core/recovery/losses.h"

#include <fmt/format.h>

#include "core/kv/accepted_loss.h"
#include "core/kv/full_disk.h"
#include "core/kv/lost_value.h"
#include "core/state/state_damage.h"

namespace keelson::recovery {

namespace {

constexpr char kGapsFormat = 1;
using StoredGaps = std::vector<std::pair<Bytes, Bytes>>;

}  // namespace

Gaps Gaps::of(const kv::VersionedValue& row) {
  char format = 0;
  StoredGaps stored;
  if (!unpack(row.value, format, stored) || format != kGapsFormat) stored.assign(1, {});
  Gaps gaps{{}, row.version};
  for (auto& [from, to] : stored) gaps.ranges.push_back({std::move(from), std::move(to)});
  return gaps;
}

// The row must fit into a message, so the last gap takes in all that have no room.
kv::Row Gaps::to_row() const {
  constexpr std::size_t kBytesMax = 512 << 10;
  StoredGaps stored;
  std::size_t bytes = 0;
  for (const kv::KeyRange& range : ranges) {
    if (bytes < kBytesMax) stored.emplace_back(range.from, Bytes());
    stored.back().second = range.to;
    bytes += range.from.size() + range.to.size();
  }
  return {Bytes(kv::kGapsRow), {packed(kGapsFormat, stored), version}};
}

Result<Gaps> Losses::gaps_in(const kv::KeyRange& range, Deadline deadline) {
  Gaps found;
  for (const auto& [group, part] : coordinator_.shards().parts_of(range)) {
    TRY(const Gaps gaps, gaps_of(group, deadline));
    found.version = std::max(found.version, gaps.version);
    for (const kv::KeyRange& gap : gaps.ranges) {
      if (gap.intersects(part)) found.ranges.push_back(gap);
    }
  }
  return found;
}

Result<Gaps> Losses::gaps_of(GroupId group, Deadline deadline) {
  if (!repairs_.epochs().contains(group)) return Gaps();
  const raft::Epoch epoch = repairs_.epochs().at(group);
  if (without_gaps_[group] == epoch) return Gaps();
  TRY(Gaps gaps, read_gaps(group, deadline));
  if (gaps.ranges.empty()) without_gaps_[group] = epoch;
  return gaps;
}

Result<Gaps> Losses::read_gaps(GroupId group, Deadline deadline) {
  TRY(const kv::ReadReply reply,
      coordinator_.client().read(group, {.keys = {Bytes(kv::kGapsRow)}}, deadline));
  if (!reply.values.at(0)) return Gaps();
  watch();
  return Gaps::of(*reply.values[0]);
}

Error Losses::reached_gap(BytesView key) {
  return {kv::kValueIsLost, kv::stopped_at_loss("The data near " + state_.damage().name_of(key))};
}

Result<std::vector<std::string>> Losses::accept(const Survey& survey, Deadline deadline) {
  std::vector<std::string> names;
  for (const GroupId group : survey.groups()) {
    std::set<Bytes> keys;
    for (const Replica* const replica : survey.replicas_of(group)) {
      keys.insert(replica->damaged_keys.begin(), replica->damaged_keys.end());
    }
    for (const Bytes& key : keys) {
      TRY(const bool is_new, accept_value(key, deadline));
      if (is_new) names.push_back(state_.damage().name_of(key));
    }
    TRY(const Gaps gaps, read_gaps(group, deadline));
    if (gaps.ranges.empty()) continue;
    kv::Batch removal{env_.random.identifier(), {}, {{Bytes(kv::kGapsRow), std::nullopt}}};
    TRY(coordinator_.client().execute(group, std::move(removal), deadline));
    TRY(repairs_.request(deadline));  // It has kept whatever belongs to a row in a gap.
    names.push_back(fmt::format("{} gaps in {}", gaps.ranges.size(), to_string(group)));
  }
  for (const std::string& name : names) env_.log.event("recovery", "accepted as lost: " + name);
  return names;
}

// Returns false if the value is not lost, or was accepted before.
Result<bool> Losses::accept_value(const Bytes& key, Deadline deadline) {
  TRY(const kv::ScanReply head, coordinator_.scan({key, key + '\0', 1, 0}, deadline));
  TRY(const auto before, coordinator_.get({kv::acceptance_key(key)}, deadline));
  if (head.rows.empty() || kv::is_accepted(before[0], head.rows[0].value.version)) return false;
  const auto value = coordinator_.get({key}, deadline);
  if (value) return false;
  if (value.error().code != kv::kValueIsLost) return value.error();
  kv::Batch batch{env_.random.identifier(), {}, {{kv::acceptance_key(key), Bytes()}}};
  kv::allow_on_full_disk(batch);
  TRY(coordinator_.execute(std::move(batch), deadline));
  return true;
}

void Losses::watch() {
  if (fiber_.size() > 0 || repairs_.epochs().empty()) return;
  fiber_.spawn("gaps", [this] {
    for (problem_ = find_problem(); !problem_.empty(); problem_ = find_problem()) {
      env_.scheduler.sleep_for(std::chrono::milliseconds(500));
    }
  });
}

std::string Losses::find_problem() {
  for (const auto& [group, epoch] : repairs_.epochs()) {
    if (state_.applied_index(group) == raft::LogIndex()) continue;
    const auto rows = state_.scan(group, kv::kGapsRow, kv::end_of(kv::kGapsRow), 1);
    if (!rows || rows->empty()) continue;
    const std::vector<kv::KeyRange> gaps = Gaps::of(rows->front().value).ranges;
    return fmt::format(
        "A recovery has left {} gaps in {}, the first near {}. Reads that reach one fail until you "
        "run `keelsonctl recover --accept-lost-values`.",
        gaps.size(), to_string(group), state_.damage().name_of(gaps.at(0).from));
  }
  return {};
}

}  // namespace keelson::recovery
