// Tested by tests/core/node/damage_test.cc and damage_merge_test.cc.
#include "core/recovery/losses.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>

#include "core/kv/accepted_loss.h"
#include "core/kv/full_disk.h"
#include "core/recovery/doubts.h"
#include "core/runtime/knob.h"
#include "core/state/state_damage.h"

namespace keelson::recovery {

namespace {

// Readers fetch the row for each lost value, so its size is bounded: the closest spans are joined.
Bytes encode_versions(kv::LostVersions versions) {
  static constexpr Knob<std::size_t> kSpansMax{"recovery.losses.spans_max", 16384, 1};
  std::ranges::sort(versions.spans);
  for (std::uint64_t distance = 0;; distance = 2 * distance + 1) {
    kv::LostVersions joined;
    for (const auto& [first, last] : versions.spans) {
      if (joined.spans.empty() || first - std::min(first, joined.spans.back().second) > distance) {
        joined.spans.emplace_back(first, last);
      }
      joined.spans.back().second = std::max(joined.spans.back().second, last);
    }
    if (joined.spans.size() <= kSpansMax()) return packed(kv::LostVersions::kFormat, joined.spans);
    versions = std::move(joined);
  }
}

}  // namespace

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

Result<Gaps> Losses::gaps_since(GroupId group, std::uint64_t version, Deadline deadline) {
  const std::vector<Bytes> keys{Bytes(kv::kGapsRow), Bytes(kv::kAcceptedGapsRow)};
  TRY(const kv::ReadReply reply, coordinator_.client().read(group, {.keys = keys}, deadline));
  if (const auto& open = reply.values.at(0)) return Gaps::of(*open);
  const auto& accepted = reply.values.at(1);
  return accepted && accepted->version > version ? Gaps::of(*accepted) : Gaps();
}

std::string Losses::name_of(const kv::KeyRange& gap) {
  kv::StateStore::Damage& damage = state_.damage();
  if (gap == range_of_key(gap.from)) return damage.name_of(gap.from);
  const std::string first = gap.from > kv::first_user_key({}) ? damage.name_of(gap.from) : "";
  const std::string end = gap.to.empty() ? "" : damage.name_of(gap.to);
  return fmt::format("rows whose keys are not known{}{}{}{}", first.empty() ? "" : ", from ", first,
                     end.empty() ? "" : ", up to ", end);
}

// The keys only serve to name some of the values.
void Losses::add_to(NodeReport& report) const {
  static constexpr Knob<std::size_t> kKeysMax{"recovery.losses.keys_max", 1000, 1};
  const kv::StateStore::Damage& damage = state_.damage();
  kv::LostVersions versions;
  if (const auto& span = damage.unlisted_versions()) versions.spans.push_back(*span);
  for (const auto& [group, value] : damage.values()) {
    if (!kv::is_user_key(value.key) || damage.file_error(value)) continue;
    versions.spans.emplace_back(value.version, value.version);
    if (versions.spans.size() > kKeysMax() || group.value >= report.replicas.size()) continue;
    report.replicas[group.value].damaged_keys.push_back(value.key);
  }
  report.lost_versions = encode_versions(std::move(versions));
}

// The gaps come first. They may hold up the move of the shard that has the row of the versions.
Result<std::vector<std::string>> Losses::accept(const Survey& survey, Deadline deadline) {
  std::vector<std::string> names;
  for (const auto& [group, epoch] : std::map(repairs_.epochs())) {
    TRY(const Gaps gaps, read_gaps(group, deadline));
    if (gaps.ranges.empty()) continue;
    TRY(accept_gaps(group, gaps, deadline));
    names.push_back(fmt::format("{} gaps in {}", gaps.ranges.size(), to_string(group)));
  }
  TRY(const bool are_new, accept_values(survey, deadline));
  std::set<std::string> values;
  std::set<Bytes> named;
  for (const GroupId group : are_new ? survey.groups() : std::set<GroupId>()) {
    for (const Replica* const replica : survey.replicas_of(group)) {
      for (const Bytes& key : replica->damaged_keys) {
        if (env_.clock.now() >= deadline.at || !named.insert(key).second) continue;
        values.insert(state_.damage().name_of(key));
      }
    }
  }
  names.insert(names.end(), values.begin(), values.end());
  if (are_new) names.emplace_back("every other lost value that the nodes' logs name");
  for (const std::string& name : names) env_.log.event("recovery", "accepted as lost: " + name);
  return names;
}

Result<void> Losses::accept_gaps(GroupId group, const Gaps& gaps, Deadline deadline) {
  const Bytes row(kv::kGapsRow);
  kv::Batch move{env_.random.identifier(),
                 {{.key = row, .kind = kv::Condition::Kind::version_is, .version = gaps.version}},
                 {{row, std::nullopt}, {Bytes(kv::kAcceptedGapsRow), gaps.to_row().value.value}}};
  kv::allow_on_full_disk(move);
  TRY(const kv::BatchOutcome outcome,
      coordinator_.client().execute(group, std::move(move), deadline));
  if (!outcome.applied) return Error{ErrorCode::unavailable, "the gaps have changed meanwhile"};
  return repairs_.request(deadline);  // It has kept whatever belongs to a row in a gap.
}

// Returns false if all were accepted before. A row that is itself lost is replaced.
Result<bool> Losses::accept_values(const Survey& survey, Deadline deadline) {
  using Kind = kv::Condition::Kind;
  const Bytes key = kv::accepted_versions_key();
  TRY(const kv::ScanReply head, coordinator_.scan({key, key + '\0', 1, 0}, deadline));
  const auto row = coordinator_.get({key}, deadline);
  if (!row && row.error().code != kv::kValueIsLost) return row.error();
  kv::LostVersions all = kv::LostVersions::of(row && row->front() ? row->front()->value : Bytes());
  const Bytes before = encode_versions(all);
  for (const auto& [node, report] : survey.reports()) {
    std::ranges::copy(kv::LostVersions::of(report.lost_versions).spans,
                      std::back_inserter(all.spans));
  }
  const Bytes after = encode_versions(std::move(all));
  if (after == before) return false;
  const std::uint64_t version = head.rows.empty() ? 0 : head.rows.front().value.version;
  kv::Batch batch{
      env_.random.identifier(),
      {{.key = key, .kind = version == 0 ? Kind::absent : Kind::version_is, .version = version}},
      {{key, after}}};
  kv::allow_on_full_disk(batch);
  TRY(const kv::BatchOutcome outcome, coordinator_.execute(std::move(batch), deadline));
  if (!outcome.applied) return Error{ErrorCode::unavailable, "another acceptance came first"};
  return true;
}

bool Losses::awaits_acceptance(Deadline deadline) {
  for (const auto& [group, epoch] : std::map(repairs_.epochs())) {
    if (state_.applied_index(group) == raft::LogIndex()) continue;
    const auto gaps = state_.scan(group, kv::kGapsRow, kv::end_of(kv::kGapsRow), 1);
    if (!gaps || !gaps->empty()) return true;
  }
  std::set<std::uint64_t> versions;
  for (const auto& [group, value] : state_.damage().values()) {
    if (value.body.checksum == kv::kChecksumOfUndecided && kv::is_user_key(value.key))
      versions.insert(value.version);
  }
  if (versions.empty()) return false;
  const auto row = coordinator_.get({kv::accepted_versions_key()}, deadline);
  if (!row || !row->front()) return true;
  const kv::LostVersions accepted = kv::LostVersions::of(row->front()->value);
  return !std::ranges::all_of(versions, [&](std::uint64_t one) { return accepted.contains(one); });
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
        "A recovery has left {} gaps in {}, the first of which had {}. Reads that reach one fail "
        "until you run `keelsonctl recover --accept-lost-values`.",
        gaps.size(), to_string(group), name_of(gaps.at(0)));
  }
  return {};
}

}  // namespace keelson::recovery
