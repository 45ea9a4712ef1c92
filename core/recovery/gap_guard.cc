// Tested by tests/core/node/damage_merge_test.cc.
#include "core/recovery/gap_guard.h"

#include <algorithm>

#include "core/recovery/doubts.h"

namespace keelson::recovery {

// An absent row in a gap seems to have this version. No timestamp is so early.
constexpr std::uint64_t kVersionInGap = 1;

// The usual path keeps no copy of the keys.
Result<GapGuard::Values> GapGuard::get(std::vector<Bytes> keys, Deadline deadline) {
  if (losses_.may_have_gaps()) return get_checked(keys, deadline);
  auto values = store_.get(std::move(keys), deadline);
  if (losses_.may_have_gaps()) values = Error{ErrorCode::unavailable, "a recovery has begun"};
  return values;
}

Result<GapGuard::Values> GapGuard::get_checked(const std::vector<Bytes>& keys, Deadline deadline) {
  TRY(Values values, store_.get(keys, deadline));
  for (std::size_t i = 0; i < keys.size(); ++i) {
    TRY(const bool is_lost, is_in_gap(keys[i], values[i] ? values[i]->version : 0, deadline));
    if (is_lost) return losses_.reached_gap(keys[i]);
  }
  return values;
}

Result<bool> GapGuard::is_in_gap(const Bytes& key, std::uint64_t version, Deadline deadline) {
  if (!guards_row_(key)) return false;
  TRY(const Gaps gaps, losses_.gaps_in(range_of_key(key), deadline));
  return !gaps.ranges.empty() && version <= gaps.version;
}

Result<kv::ScanReply> GapGuard::scan(kv::ScanRequest request, Deadline deadline) {
  const Bytes from = request.from;
  const std::optional<Bytes> end = request.is_backward ? std::optional(request.to) : std::nullopt;
  // A caller that meets a lost row asks for its version like this (core/aws/lost_rows.h).
  const bool is_for_version = request.value_octets == 0 && request.to == from + '\0';
  TRY(kv::ScanReply reply, store_.scan(std::move(request), deadline));
  if (!losses_.may_have_gaps() || reply.is_backward != end.has_value()) return reply;
  if (is_for_version) {
    TRY(const bool is_lost, is_in_gap(from, 0, deadline));
    if (is_lost && reply.rows.empty()) reply.rows.push_back({from, {{}, kVersionInGap}});
  } else if (guards_scan_(from)) {
    const auto read =
        end ? kv::KeyRange{reply.covered_to, *end} : kv::KeyRange{from, reply.covered_to};
    TRY(end_before_gap(read, reply, deadline));
  }
  return reply;
}

Result<void> GapGuard::end_before_gap(const kv::KeyRange& read, kv::ScanReply& reply,
                                      Deadline deadline) {
  TRY(Gaps gaps, losses_.gaps_in(read, deadline));
  if (reply.is_backward) std::reverse(gaps.ranges.begin(), gaps.ranges.end());
  for (const kv::KeyRange& gap : gaps.ranges) {
    const auto fills_it = [&](const kv::ScannedRow& row) {
      return row.value.version > gaps.version && gap == range_of_key(row.key);
    };
    if (std::ranges::any_of(reply.rows, fills_it)) continue;
    std::erase_if(reply.rows, [&](const kv::ScannedRow& row) {
      if (reply.is_backward) return gap.to.empty() || row.key < gap.to;
      return row.key >= gap.from || (row.is_folded && gap.from.starts_with(row.key));
    });
    if (reply.rows.empty()) return losses_.reached_gap(std::max(read.from, gap.from));
    reply.covered_to = reply.is_backward ? gap.to : gap.from;
    break;
  }
  return {};
}

Result<kv::BatchOutcome> GapGuard::execute(kv::Batch batch, Deadline deadline) {
  using Kind = kv::Condition::Kind;
  for (std::size_t i = 0; losses_.may_have_gaps() && i < batch.conditions.size(); ++i) {
    kv::Condition& condition = batch.conditions[i];
    if (condition.kind == Kind::version_is && condition.version == kVersionInGap) {
      condition.kind = Kind::absent;
    } else if (condition.kind == Kind::absent) {
      const Result<bool> is_lost = is_in_gap(condition.key, 0, deadline);
      if (!is_lost) return Error{ErrorCode::unavailable, is_lost.error().message};
      if (!*is_lost) continue;
      return kv::BatchOutcome{.failed_condition = i, .mutations = std::move(batch.mutations)};
    }
  }
  return store_.execute(std::move(batch), deadline);
}

}  // namespace keelson::recovery
